// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Store.Tests.Support;

/// <summary>A controller implemented by delegates.</summary>
internal sealed class ScriptedController(string name) : IController
{
    public string Name => name;

    public Action<IControllerInitContext> OnBegin { get; init; } = static _ => { };

    public Action<StoreChange, IStoreReader> OnObserve { get; init; } = static (_, _) => { };

    public Func<IControllerContext, bool> OnRun { get; init; } = static _ => false;

    public void Initialize(IControllerInitContext context) => OnBegin(context);

    public void OnChanged(in StoreChange change, IStoreReader head) => OnObserve(change, head);

    public bool Reconcile(IControllerContext context) => OnRun(context);
}
