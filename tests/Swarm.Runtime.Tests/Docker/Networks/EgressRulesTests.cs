// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Egress;

namespace Swarm.Runtime.Docker.Tests.Networks;

public class EgressRulesTests
{
    private static readonly EgressRules _rules = new("eg1", [new(1, EgressPolicy.Parse("internet"))], [IPNetwork.Parse("11.0.0.3/32")], []);

    [Fact]
    public void CreateScript_NodesUnknown_KeepsTheInstalledOnesOrBlocksEverything()
    {
        const string BlockAll = "-A eg1-cluster -g eg1-deny";
        EgressRules restarted = _rules with { Blocked = null };

        string[] kept = restarted.CreateScript(isIPv6: false, _rules.CreateScript(isIPv6: false, "")).Split('\n');

        Assert.Contains("-A eg1-cluster -d 11.0.0.3/32 -g eg1-deny", kept);
        Assert.DoesNotContain(BlockAll, kept);
        Assert.Contains(BlockAll, restarted.CreateScript(isIPv6: false, "").Split('\n'));
    }

    [Fact]
    public void CreateScript_LastLinkRemoved_LeavesOtherNodesAlone()
    {
        string saved = _rules.CreateScript(isIPv6: false, "") + (_rules with { Prefix = "eg2" }).CreateScript(isIPv6: false, "");

        string script = (_rules with { Links = [] }).CreateScript(isIPv6: false, saved);

        Assert.Contains("-D POSTROUTING -j eg1-outbound", script, StringComparison.Ordinal);
        Assert.DoesNotContain("eg2", script, StringComparison.Ordinal);
        Assert.Empty(_rules.FindNodeRules(script));
    }
}
