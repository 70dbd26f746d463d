// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using static Swarm.Client.Tests.Networks.NetworkedCluster;

namespace Swarm.Client.Tests.Networks;

public sealed class NetworkCheckRoundsTests
{
    private const string NoAddress = "has no free address. Remove tasks from this network, or use a network with more addresses";

    private static readonly Network _small = new()
    {
        Id = "small-id",
        Spec = new NetworkSpec { Annotations = new Annotations { Name = "small" } },
    };

    [Fact]
    public async Task RunAsync_FullNetworks_AreSkippedAndTheOthersAreChecked()
    {
        NetworkSnapshot state = Create(2);
        state.Tasks[0].Networks.Add(new NetworkAttachment { Network = Ingress, Addresses = { "10.0.0.9/24" } });
        var rounds = new List<string>();

        NetworkCheckOutcome outcome = await NetworkCheckRounds.RunAsync(state, [Front, _small], (current, networks) =>
        {
            string[] joined = [.. networks.Append(current.Ingress).OfType<Network>().Select(static n => n.Spec.Annotations.Name)];
            rounds.Add(string.Join(' ', joined));
            Network? full = networks.Append(current.Ingress).FirstOrDefault(static n => n is not null && n.Id != Front.Id);

            // One node can still get the last address.
            NodeCheckResults second = full is null ? Results(current, 2) : Wait(current.Nodes[1], full);
            return Task.FromResult<IReadOnlyList<NodeCheckResults>>([Results(current, 1), second]);
        });

        Assert.Equal(["front small ingress", "front ingress", "front"], rounds);
        Assert.Equal([Front], outcome.Networks);
        Assert.All(outcome.Nodes, static n => Assert.Equal("", n.Error));
        Assert.Equal([$"network small {NoAddress}", $"network ingress {NoAddress}"], outcome.Skipped.Select(static s => s.Reason));
    }

    [Fact]
    public async Task RunAsync_NodeWithAProblemOfItsOwn_IsReportedAfterOneRound()
    {
        NetworkSnapshot state = Create(1);
        var failed = new NodeCheckResults(state.Nodes[0], "the network front is not connected", []);

        NetworkCheckOutcome outcome = await NetworkCheckRounds.RunAsync(state, [Front], (_, _) =>
            Task.FromResult<IReadOnlyList<NodeCheckResults>>([failed])
        );

        Assert.Equal([failed], outcome.Nodes);
        Assert.Empty(outcome.Skipped);
    }

    [Fact]
    public async Task RunAsync_OnlyFullNetworks_EndsWithoutResults()
    {
        NetworkSnapshot state = Create(1);
        NodeCheckResults waiting = Wait(state.Nodes[0], Front);

        NetworkCheckOutcome outcome = await NetworkCheckRounds.RunAsync(state, [Front], (_, _) =>
            Task.FromResult<IReadOnlyList<NodeCheckResults>>([waiting])
        );

        Assert.Empty(outcome.Nodes);
        Assert.Equal(Front, Assert.Single(outcome.Skipped).Network);
    }

    private static NodeCheckResults Wait(Node node, Network network) =>
        new(node, "any words", []) { IsWaiting = true, Missing = (network.Id, $"network {network.Spec.Annotations.Name} {NoAddress}") };
}
