// SPDX-License-Identifier: Apache-2.0
using Swarm.Store;

namespace Swarm.Manager.Tests.Orchestration.Support;

/// <summary>A controller that only records changes to Head.</summary>
internal sealed class Probe(List<StoreChange> changes) : IController
{
    public string Name => "probe";

    public void Initialize(IControllerInitContext context) { }

    public void OnChanged(in StoreChange change, IStoreReader head) => changes.Add(change);

    public bool Reconcile(IControllerContext context) => false;
}
