// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Dashboard.Actions;
using Swarm.Dashboard.Tests.Support;
using Swarm.Manager.Internal;
using ClusterSnapshot = Swarm.Dashboard.Actions.ClusterSnapshot;

namespace Swarm.Dashboard.Tests.Actions;

public sealed class UpdateScopeTests
{
    private static readonly Node[] Nodes = [Samples.Node(1), Samples.Node(2)];

    [Fact]
    public void Scope_ForEveryPairOfSpecs_AgreesWithTheOrchestrator()
    {
        Service[] services =
        [
            .. from image in (string[])["nginx:1", "nginx:2"]
            from restarts in (ulong[])[0, 1]
            from constraint in (string?[])[null, "node.hostname==node-1", "node.hostname!=node-1", "engine.labels.disk==ssd"]
            select Create(image, restarts, constraint),
        ];
        var cases = from before in services from next in services from node in Enumerable.Range(0, 3) select (before, next, node);

        foreach ((Service before, Service next, int node) in cases)
        {
            ClusterTask task = Samples.Task(before, 1, node);
            bool stays = TaskFreshness.IsUpToDate(task, next, node == 0 ? null : Nodes[node - 1]);

            UpdateScope scope = UpdateScope.Of(next, new ClusterSnapshot(Nodes, [before], [task], Samples.Now));

            Assert.Equal(new UpdateScope(stays ? 0 : 1, stays ? 1 : 0, 0, StopsAll: !stays), scope);
        }
    }

    private static Service Create(string image, ulong restarts, string? constraint)
    {
        Service web = Samples.Service("web", 1);
        web.SpecVersion = null;
        web.Spec.Task.Container.Image = image;
        web.Spec.Task.ForceUpdate = restarts;
        web.Spec.Task.Placement = constraint is null ? null : new Placement { Constraints = { constraint } };
        return web;
    }
}
