package remote

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// callRow says who may make a call of the local socket, and how `gatesync actions` lists it.
type callRow struct {
	offered bool // other members may make the call
	// refusal says why another member may not make this request, or returns "". nil refuses no request.
	refusal func(proto.Message) string
	// action returns a request like the arguments of its command, or nothing if the request changes
	// nothing. It never returns a secret. nil records no request.
	action func(proto.Message) []string
}

// callTable has a row for each call, by the full name of its method. A test fails if a row is missing.
type callTable map[string]callRow

func newCallTable() callTable {
	return callTable{
		// Other members may make these calls.
		pb.Local_Status_FullMethodName:    {offered: true},
		pb.Local_Held_FullMethodName:      {offered: true},
		pb.Local_Flush_FullMethodName:     {offered: true},
		pb.Local_Verify_FullMethodName:    {offered: true},
		pb.Local_Doctor_FullMethodName:    {offered: true},
		pb.Local_Actions_FullMethodName:   {offered: true},
		pb.Local_Content_FullMethodName:   {offered: true, refusal: typed(contentRefusal)},
		pb.Local_Why_FullMethodName:       {offered: true, refusal: typed(whyRefusal)},
		pb.Local_Rules_FullMethodName:     {offered: true, refusal: typed(rulesRefusal)},
		pb.Local_Conflicts_FullMethodName: {offered: true, action: typed(conflictsAction)},
		pb.Local_Resolve_FullMethodName:   {offered: true, action: typed(resolveAction)},
		pb.Local_HoldTree_FullMethodName:  {offered: true, action: typed(holdTreeAction)},
		pb.Local_Drain_FullMethodName:     {offered: true, action: typed(drainAction)},
		pb.Local_MoveTree_FullMethodName:  {offered: true, refusal: typed(moveRefusal), action: typed(moveTreeAction)},
		pb.Local_Settings_FullMethodName:  {offered: true, refusal: typed(settingsRefusal), action: typed(settingsAction)},

		pb.Local_CompareTarget_FullMethodName: {offered: true}, // the daemon does the same by itself

		// Only this machine may make these calls.
		pb.Local_SteerRollout_FullMethodName:            {action: typed(steerRolloutAction)},
		pb.Local_ProposeChangeset_FullMethodName:        {action: typed(proposeChangesetAction)},
		pb.Local_SetLock_FullMethodName:                 {}, // it is renewed every few seconds
		pb.Local_SetRules_FullMethodName:                {action: typed(setRulesAction)},
		pb.Local_BeginDeployment_FullMethodName:         {action: typed(beginDeploymentAction)},
		pb.Local_CommitGuardedDeployment_FullMethodName: {action: typed(commitGuardedDeploymentAction)},
		pb.Local_CommitDeployment_FullMethodName:        {action: typed(commitDeploymentAction)},
		pb.Local_AbortDeployment_FullMethodName:         {action: typed(abortDeploymentAction)},
		pb.Local_Leave_FullMethodName:                   {action: typed(leaveAction)},
		pb.Local_RemoveNode_FullMethodName:              {action: typed(removeNodeAction)},
		pb.Local_NodeRole_FullMethodName:                {action: typed(nodeRoleAction)},
		pb.Local_TransferLeader_FullMethodName:          {action: typed(transferLeaderAction)},
		pb.Local_RotateCA_FullMethodName:                {action: typed(rotateCAAction)},
		pb.Local_Token_FullMethodName:                   {action: named("token")},
		pb.Local_RevokeToken_FullMethodName:             {action: named("token revoke")},
		pb.Local_SetSecret_FullMethodName:               {action: typed(setSecretAction)},
		pb.Local_RevokeSecret_FullMethodName:            {action: named("secret revoke")},
		pb.Local_AddTarget_FullMethodName:               {action: typed(addTargetAction)},
		pb.Local_RemoveTarget_FullMethodName:            {action: typed(removeTargetAction)},
		pb.Page_OpenPage_FullMethodName:                 {action: named("open")},
		pb.Page_ClosePage_FullMethodName:                {action: named("end the sessions of the page")},

		// These calls are not recorded, because they only read, or do what the daemon does by itself.
		pb.Local_Wait_FullMethodName:              {},
		pb.Local_Tokens_FullMethodName:            {},
		pb.Local_RenewFileToken_FullMethodName:    {},
		pb.Local_SecretStatus_FullMethodName:      {},
		pb.Local_Resync_FullMethodName:            {},
		pb.Local_Log_FullMethodName:               {},
		pb.Local_Backup_FullMethodName:            {},
		pb.Local_ReadTree_FullMethodName:          {},
		pb.Local_Materialize_FullMethodName:       {},
		pb.Local_Locate_FullMethodName:            {},
		pb.Local_FetchContent_FullMethodName:      {},
		pb.Local_PreviewRemoveNode_FullMethodName: {},
		pb.Notify_State_FullMethodName:            {},
		pb.Notify_Test_FullMethodName:             {},
	}
}

// typed adapts a function for the request of one call.
func typed[R proto.Message, T string | []string](fn func(R) T) func(proto.Message) T {
	return func(req proto.Message) T { return fn(req.(R)) }
}

// named describes all requests of a call with the same words.
func named(command string) func(proto.Message) []string {
	return func(proto.Message) []string { return []string{command} }
}

// setSecretAction leaves out the offer that `up` makes at each start, because that never replaces a secret.
func setSecretAction(r *pb.PutSecret) []string {
	return []string{when(!r.GetOnlyFirst(), "secret rotate")}
}

func contentRefusal(r *pb.ContentRequest) string {
	return when(r.GetConflict() == "" && !r.GetHeld(), "another member can read only the content of a conflict or of a held edit")
}

func whyRefusal(r *pb.WhyRequest) string {
	return when(filepath.IsAbs(string(r.GetPath())), "a path on another node must be relative to its tree")
}

func rulesRefusal(r *pb.RulesRequest) string {
	return when(!r.GetOnlySelf(), "another member can ask a node only about its own rules")
}

func settingsRefusal(r *pb.SettingsRequest) string {
	return when(!r.GetForMember() || r.GetReload() || r.GetConfigOnly(), "another member can only read the settings that have no secrets")
}

func moveRefusal(r *pb.MoveTreeRequest) string {
	return when(!r.GetBack() || r.GetDir() != "" || r.GetLink() != "", "another member cannot name a directory: it can only move a tree back")
}

// describe returns the action that a request stands for, or "". gRPC passes the request without a type.
func (t callTable) describe(method string, req any) string {
	m, ok := req.(proto.Message)
	if !ok || t[method].action == nil {
		return ""
	}
	return strings.Join(slices.DeleteFunc(t[method].action(m), func(s string) bool { return s == "" }), " ")
}

// admit decodes the request of another member, and returns it with an empty response. It refuses
// every request that is not offered, or that names something outside the trees.
func (t callTable) admit(call *pb.RemoteCall) (req, res proto.Message, err error) {
	row := t[call.GetMethod()]
	if !row.offered {
		return nil, nil, status.Errorf(codes.PermissionDenied, "a node does not offer %.100q to other members: run the command there",
			call.GetMethod())
	}
	if req, res, err = emptyMessages(call.GetMethod()); err != nil {
		return nil, nil, err
	}
	if err := proto.Unmarshal(call.GetRequest(), req); err != nil {
		return nil, nil, status.Errorf(codes.InvalidArgument, "the request is damaged: %v", err)
	}
	if row.refusal != nil {
		if why := row.refusal(req); why != "" {
			return nil, nil, status.Error(codes.PermissionDenied, why)
		}
	}
	return req, res, nil
}

// emptyMessages returns a request and a response of a method, which is named like "/package.Service/Method".
func emptyMessages(method string) (req, res proto.Message, err error) {
	found, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(strings.ReplaceAll(method[1:], "/", ".")))
	m, ok := found.(protoreflect.MethodDescriptor)
	if !ok {
		return nil, nil, errors.Join(fmt.Errorf("%s is no method", method), err)
	}
	in, inErr := protoregistry.GlobalTypes.FindMessageByName(m.Input().FullName())
	out, outErr := protoregistry.GlobalTypes.FindMessageByName(m.Output().FullName())
	if err := errors.Join(inErr, outErr); err != nil {
		return nil, nil, err
	}
	return in.New().Interface(), out.New().Interface(), nil
}
