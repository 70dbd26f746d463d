// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Creates a controller when the first object needs it, or when the cluster has a second node. The controller then initializes from the
/// store, as it does after a leader change, and runs in the same turn. Not thread-safe.
/// </summary>
/// <param name="name">The controller's name.</param>
/// <param name="isNeededBy">Whether a node, network, volume, service or task needs the controller.</param>
/// <param name="create">Creates the controller.</param>
internal sealed class OnDemandController(string name, Func<IStoreObject, bool> isNeededBy, Func<IController> create) : IController
{
    private bool _isNeeded;

    public string Name => name;

    /// <summary>Gets the controller, or null if nothing has needed it yet.</summary>
    public IController? Inner { get; private set; }

    public void Initialize(IControllerInitContext context)
    {
        IStoreReader head = context.Head;
        if (
            head.Count<Node>() > 1
            || head.All<Node>().Any(isNeededBy)
            || head.All<Network>().Any(isNeededBy)
            || head.All<Volume>().Any(isNeededBy)
            || head.All<Service>().Any(isNeededBy)
            || head.All<ClusterTask>().Any(isNeededBy)
        )
        {
            Start(context);
        }
    }

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        if (Inner is { } inner)
        {
            inner.OnChanged(change, head);
        }
        else if (change.New is { } changed)
        {
            // Starting here would report the rest of this transaction twice: once in Head, and once as changes.
            _isNeeded |= isNeededBy(changed) || (changed is Node && head.Count<Node>() > 1);
        }
    }

    public bool Reconcile(IControllerContext context)
    {
        if (Inner is null && _isNeeded)
        {
            Start(new InitContext(context));
        }

        return Inner?.Reconcile(context) ?? false;
    }

    private void Start(IControllerInitContext context)
    {
        IController controller = create();
        controller.Initialize(context);
        Inner = controller;
    }

    private sealed class InitContext(IControllerContext turn) : IControllerInitContext
    {
        public IStoreReader Head => turn.Head;

        public DateTimeOffset Now => turn.Now;

        public ControllerTime Time => turn.Time;

        public void SetTimer(string key, DateTimeOffset due) => turn.SetTimer(key, due);

        public bool TrySkip(IStoreObject subject, Exception error) => turn.TrySkip(subject, error);
    }
}
