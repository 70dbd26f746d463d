// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Ctl.Tests;

public sealed class NodeProblemTests
{
    [Fact]
    public async Task NodeList_NodeWithAProblem_ShowsItInItsOwnColumn()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Node full = TestObjects.Node("n1", "node-1");
        ((full.Description ??= new NodeDescription()).Engine ??= new EngineDescription()).Labels[NodeProblems.Label] = "the disk is full";
        await manager.PutAsync(full);
        await manager.PutAsync(TestObjects.Node("n2", "node-2"));

        Assert.Equal(
            """
            ID  Name    Membership  Status  Availability  Manager Status  Problem
            --  ----    ----------  ------  ------------  --------------  -------
            n1  node-1  ACCEPTED    READY   ACTIVE                        the disk is full
            n2  node-2  ACCEPTED    READY   ACTIVE                        |

            """.Replace("|", "", StringComparison.Ordinal),
            (await manager.CtlAsync("node", "ls")).Succeeded().Output
        );
    }

    // The machine left the cluster or lost its disk, then rejoined.
    [Theory]
    [InlineData(NodeRole.Worker, "run \"swarmctl node rm old\" (in C#: Nodes.RemoveAsync)")]
    [InlineData(NodeRole.Manager, "run \"swarmctl node demote old\", then \"swarmctl node rm old\" (in C#: Nodes.RemoveAsync)")]
    public async Task NodeList_MachineThatJoinedAgain_SaysHowToRemoveItsFormerNode(NodeRole role, string advice)
    {
        await using TestManager manager = await TestManager.StartAsync();
        Node old = TestObjects.Node("old", "node-1");
        old.Spec.DesiredRole = role;
        old.Status.State = NodeStatus.Types.State.Down;
        await manager.PutAsync(old);
        Assert.DoesNotContain("Problem", (await manager.CtlAsync("node", "ls")).Succeeded().Output, StringComparison.Ordinal);

        await manager.PutAsync(TestObjects.Node("new", "node-1"));

        string[] lines = (await manager.CtlAsync("node", "ls")).Succeeded().Output.Split('\n');
        Assert.Contains(advice, Assert.Single(lines, static l => l.StartsWith("old ", StringComparison.Ordinal)), StringComparison.Ordinal);
        Assert.DoesNotContain(
            "swarmctl",
            Assert.Single(lines, static l => l.StartsWith("new ", StringComparison.Ordinal)),
            StringComparison.Ordinal
        );
    }
}
