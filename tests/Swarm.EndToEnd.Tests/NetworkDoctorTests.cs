// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;
using Swarm.Core;

namespace Swarm.EndToEnd.Tests;

/// <summary>Tests <c>swarmctl network doctor</c> with real problems.</summary>
[Collection(NetworkCluster.Name)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class NetworkDoctorTests(NetworkCluster cluster)
{
    [Fact]
    public async Task Doctor_HealthyThenBroken_FindsTheProblem_AndLeavesNoService()
    {
        (await cluster.CtlAsync("network", "create", "checked")).Succeeded();
        await cluster.CreateWebAsync(ServiceBuilder.Global("shop").Network("checked").Publish(30083, 8080));

        // A new port and new names take a moment to reach all hosts.
        ToolResult healthy = new(1, "", "");
        await Eventually.TrueAsync(
            "everything works",
            async () => (healthy = await cluster.CtlFromOutsideAsync("network", "doctor")).ExitCode == 0,
            () => Task.FromResult(healthy.Output)
        );
        Assert.Contains("No problems found.", healthy.Output, StringComparison.Ordinal);
        Assert.Matches(@"Checked 1 name, \d+ addresses and 1 published port from 3 nodes\.", healthy.Output);

        // On a busy machine, packets between the other hosts can be delayed too.
        cluster.SetMtu(host: 3, 1300);
        ToolResult broken = new(0, "", "");
        await Eventually.TrueAsync(
            "only the links to node-3 have a problem",
            async () =>
            {
                broken = await cluster.CtlFromOutsideAsync("network", "doctor", "--repair");
                return !Regex.IsMatch(broken.Output, "between (tasks on )?node-1 and node-2");
            },
            () => Task.FromResult(broken.Output)
        );
        cluster.SetMtu(host: 3, 1500);

        Assert.Equal(1, broken.ExitCode);
        Assert.Matches(@"packets larger than 12\d\d bytes are dropped between tasks on node-1 and node-3", broken.Output);
        Assert.Contains("the administrator of the links between node-2 and node-3", broken.Output, StringComparison.Ordinal);
        Assert.DoesNotContain((await cluster.CtlAsync("service", "ls")).Rows, static r => r[1] == "network-doctor");
        await cluster.RemoveAsync("shop");
        (await cluster.CtlAsync("network", "rm", "checked")).Succeeded();
    }
}
