// Package tomcat has what gatesync assumes about Tomcat. It has no shared state.
//
// It is the example of a kind that polls. A copy under another name needs only its line in package kinds.
//
// A test in brackets shows the assumption on the real program. The tests are below integration.
//
//   - A CATALINA_BASE has conf/server.xml. The tree is the appBase of the default Host. (guides.TestTomcat)
//   - Tomcat deploys the WARs that lie directly in the appBase, and unpacks each beside itself. Its preset
//     leaves these directories on their node. (gateways.TestTomcat)
//   - It deploys any other directory, too, unless deployIgnore names it. (guides.TestTomcat sets that)
//   - A WAR is acceptable if its table of contents can be read. (guides.TestTomcat)
//   - With autoDeploy it looks for changes every 10 seconds, and not while it deploys. It undeploys a WAR before it reads
//     the next version. (guides.TestHandoverOnRealTomcats)
//   - It ignores a changed WAR whose time is in the future, or is that of the version before. (gateways.TestTomcatAndFileTimes)
//   - It lists conf/ENGINE/HOST each time that it looks for changes. (gateways.TestReleasesOnTomcat)
//   - It redirects /shop to /shop/ itself if that context runs, unless a servlet is mapped to /*. (the same)
//   - It ends the unpacking with META-INF/war-tracker, which has the WAR's time. It never unpacks over a folder without that file,
//     and deploys the folder of a WAR that was deleted while it was stopped. (gateways.TestFoldersBesideWARs)
//   - logs/catalina.DATE.log or logs/catalina.out tells when a deployment begins, fails and ends. Each language has the same methods
//     and the same values in brackets. No line tells the successful start of a failed context with a descriptor in conf.
//     (gateways.TestReleasesOnTomcat)
//   - It reloads a folder when its web.xml gets another time, and not for its code. (gateways.TestAnApplicationAsAFolder)
//   - The log of the Host tells of a servlet that fails at its start, unless the application has its own logging.properties.
//     Tomcat answers TRACE for such a servlet with 500. (gateways.TestAFailedServletIsRefusedWhereverItIsLogged)
//   - It deletes conf/ENGINE/HOST/NAME.xml when the WAR or the folder of that name goes. (gateways.TestADescriptorOutlastsItsWAR)
//   - It deploys a Context of server.xml only at its start, and does not start without its docBase.
//     Each Host that has the appBase deploys by itself.
//   - It unpacks the WAR of any docBase into the appBase, under the name of the context. It ignores the docBase of a descriptor
//     if that lies in the appBase. (gateways.TestTheFolderOfAnOutsideWARStaysOnItsNode)
//   - The poll of a Host also does the chores of its contexts, such as expiring sessions, unless those have a delay of their own.
//     A new time of conf/context.xml makes it deploy all applications again. (gateways.TestAShortPollLeavesApplicationsAlone)
//   - A Connector for AJP answers a ping without its secret. (gateways.TestATomcatWithAnotherHostAndAJP)
//   - With undeployOldVersions it deletes a WAR like shop##1.war when a later one runs and it has no session of its own.
//     It compares versions as strings, and gives a version only the descriptor of its own name. (gateways.TestTomcatsOwnDeletionOfAVersion)
//   - Each Connector other than AJP answers HTTP. (guides.TestTomcat)
//   - Each archive of the product brings bin/bootstrap.jar, by which package product recognizes a new installation.
package tomcat
