package page

import (
	"cmp"
	"context"
	_ "embed" // for the template
	"errors"
	"net/http"
	"time"

	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/internal/api/remote"
	"github.com/gatesync/gatesync/internal/web/action"
)

//go:embed action.html
var actionMarkup string

const (
	actionTimeout = 90 * time.Second
	maxFormSize   = 4 << 10
)

// actionScreen is the data of the templates of an action.
type actionScreen struct {
	action.Plan
	Result    action.Result
	Problem   string
	Outdated  bool // the preview replaces one that was confirmed too late
	Actor     remote.Actor
	FormToken string
}

// preview shows what an action would do, and the form that confirms it.
func (c *Console) preview(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := c.actionContext(r.Context(), w, r)
	defer cancel()
	plan, err := c.planner.Preview(ctx, c.request(r))
	if err != nil {
		c.fail(w, r, plan, err)
		return
	}
	c.show(w, r, http.StatusOK, "preview", actionScreen{Plan: plan})
}

// confirm carries out an action. It goes on if the browser leaves.
func (c *Console) confirm(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxFormSize)
	if s, ok := signedInWith(r); !ok || !equal(r.PostFormValue("token"), s.FormToken) {
		http.Error(w, "Nothing was done, because this form is not from your session. Open the preview again.", http.StatusForbidden)
		return
	}
	ctx, cancel := c.actionContext(context.WithoutCancel(r.Context()), w, r)
	defer cancel()
	plan, res, err := c.planner.Confirm(ctx, c.request(r), r.PostFormValue("preview"))
	if errors.Is(err, action.ErrOutdated) {
		if plan, err = c.planner.Preview(ctx, c.request(r)); err == nil {
			c.show(w, r, http.StatusConflict, "preview", actionScreen{Plan: plan, Outdated: true})
			return
		}
	}
	if err != nil {
		c.fail(w, r, plan, err)
		return
	}
	c.show(w, r, http.StatusOK, "done", actionScreen{Plan: plan, Result: res})
}

// actionContext names the actor, and gives an action more time than the server gives a view.
func (c *Console) actionContext(ctx context.Context, w http.ResponseWriter, r *http.Request) (context.Context, context.CancelFunc) {
	out := http.NewResponseController(w)
	_ = out.SetReadDeadline(time.Now().Add(actionTimeout + sendTimeout)) // only a recorder has no deadlines
	_ = out.SetWriteDeadline(time.Now().Add(actionTimeout + sendTimeout))
	actor, _ := c.page.operator(r)
	return context.WithTimeout(remote.WithActor(ctx, actor), actionTimeout)
}

func (c *Console) request(r *http.Request) action.Request {
	actor, _ := c.page.operator(r)
	return action.Request{Verb: r.PathValue("verb"), Query: r.URL.Query(), User: actor.User}
}

func (c *Console) fail(w http.ResponseWriter, r *http.Request, plan action.Plan, err error) {
	code := http.StatusConflict
	if errors.Is(err, action.ErrBadRequest) {
		code = http.StatusBadRequest
	}
	plan.Title, plan.Back = cmp.Or(plan.Title, "This cannot be done"), cmp.Or(plan.Back, "/")
	c.show(w, r, code, "failed", actionScreen{Plan: plan, Problem: status.Convert(err).Message()})
}

func (c *Console) show(w http.ResponseWriter, r *http.Request, code int, name string, data actionScreen) {
	s, _ := signedInWith(r)
	data.Actor, _ = c.page.operator(r)
	data.FormToken = s.FormToken
	c.page.Layout(w, r, Screen{Code: code, Title: data.Title, Section: data.Back, Template: c.template, Name: name, Data: data})
}
