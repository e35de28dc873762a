// Package versioned reads the version in the name of a file, such as shop_1.0.2.car or shop##3.war.
package versioned
