// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Hosting.Tests;

public sealed class BootstrapMachineTests
{
    private static readonly string[] Peers = ["a", "b"];

    [Fact]
    public void Creator_StopsRespondingAfterTheAgreement_IsNotCalledMissing()
    {
        string[] peers = ["a:1", "b:1"];
        var machine = new BootstrapMachine("id-b", "b:1", peers);
        PeerReply[] silent = [new PeerReply("a:1", null, "no connection")];
        machine.BeginRound(peers);
        Assert.StartsWith(
            "missing peers: a:1",
            Assert.IsType<BootstrapStep.Wait>(machine.EndRound(silent)).Reason,
            StringComparison.Ordinal
        );

        machine.EndRound([new PeerReply("a:1", new BootstrapMachine("id-a", "a:1", peers).State)]);

        Assert.StartsWith(
            "a:1 is creating the cluster",
            Assert.IsType<BootstrapStep.Wait>(machine.EndRound(silent)).Reason,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Creator_PeerHasANewIdInTheSecondRound_NeedsAThirdRound()
    {
        var machine = new BootstrapMachine("own", "a", Peers);

        Assert.IsType<BootstrapStep.Repeat>(Round(machine, Empty("b", id: "1", creator: "own")));
        Assert.IsType<BootstrapStep.Repeat>(Round(machine, Empty("b", id: "2", creator: "own")));
        Assert.IsType<BootstrapStep.Create>(Round(machine, Empty("b", id: "2", creator: "own")));
    }

    [Fact]
    public void Creator_PeerConfirmsAnotherMachineWithTheSameEntry_Waits() =>
        Assert.IsType<BootstrapStep.Wait>(Round(new BootstrapMachine("own", "a", Peers), Empty("b", id: "1", creator: "other")));

    [Fact]
    public void Node_AnotherPeerRespondsAtAnOldAddress_SaysSo() =>
        Assert.Contains(
            "b: node c responded at this address",
            Assert.IsType<BootstrapStep.Wait>(Round(new BootstrapMachine("own", "a", []), Empty("c", id: "1", creator: ""))).Reason,
            StringComparison.Ordinal
        );

    [Fact]
    public void Node_ManagersOfTwoClustersRespond_JoinsNone()
    {
        var machine = new BootstrapMachine("own", "a", []);
        IReadOnlyList<string> others = machine.BeginRound(["a", "b", "c"]);

        BootstrapStep step = machine.EndRound([
            .. others.Select(static p => new PeerReply(p, new() { ClusterId = $"{p}1", JoinToken = "t" })),
        ]);

        Assert.Contains("different clusters: b to b1, c to c1", Assert.IsType<BootstrapStep.Wait>(step).Reason, StringComparison.Ordinal);
    }

    private static PeerStateResponse Empty(string address, string id, string creator) =>
        new()
        {
            Id = id,
            Address = address,
            Peers = { Peers },
            CreatorId = creator,
        };

    private static BootstrapStep Round(BootstrapMachine machine, PeerStateResponse state) =>
        machine.EndRound([new PeerReply(Assert.Single(machine.BeginRound(Peers)), state)]);
}
