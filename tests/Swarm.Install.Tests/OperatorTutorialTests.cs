// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Install.Tests;

/// <summary>Follows docs/tutorials/operators.md on three machines with systemd.</summary>
/// <remarks>The machines reach no other network, so they get neither Docker nor an image. A web server in Python takes the place of nginx.</remarks>
[Needs(TestMachine.Root, "debootstrap", "systemd-nspawn", "ssh")]
public sealed class OperatorTutorialTests
{
    [Fact]
    public async Task Commands_InOrder_ServeAPageOverHttps()
    {
        string package = await ReleaseFiles.GetAsync("swarmd_*.deb");
        string[] names = ["node-1", "node-2", "node-3"];
        await using DebianMachines machines = await DebianMachines.StartAsync(names);
        foreach (string machine in names)
        {
            await machines.CopyAsync(machine, package);
        }

        string printed = await InstallPage.RunTextAsync(
            await File.ReadAllTextAsync(
                Path.Combine(Tool.Root, "docs", "tutorials", "operators.md"),
                TestContext.Current.CancellationToken
            ),
            machines,
            ("192.0.2.1", machines.AddressOf("node-1")),
            ("docker.io curl ", ""),
            ("echo --gateway", "echo --gateway --executor process --networks off"),
            ("image: nginx:alpine", "x-swarm-process: python3 -m http.server 8000"),
            (
                "replicas: 2\n      labels:",
                "replicas: 2\n      placement: { max_replicas_per_node: 1 }\n      labels:\n        swarm.gateway.port: 8000"
            )
        );

        Assert.Equal(2, printed.Split("<title>Directory listing").Length - 1);
        Assert.Contains("node-2 is drained", printed, StringComparison.Ordinal);
    }
}
