// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Install.Tests;

/// <summary>Follows docs/tutorials/operators.md on three machines with systemd.</summary>
/// <remarks>
/// The machines can't reach a registry, so the nginx image is built from Debian's package and loaded after the first step.
/// </remarks>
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

        string page = await File.ReadAllTextAsync(
            Path.Combine(Tool.Root, "docs", "tutorials", "operators.md"),
            TestContext.Current.CancellationToken
        );
        int secondStep = page.IndexOf("## 2.", StringComparison.Ordinal);

        await InstallPage.RunTextAsync(page[..secondStep], machines);
        string images = Path.Combine(Tool.Root, "eng", "labs", "images.sh");
        (await Tool.RunLongProgramAsync(images, null, ["--only", "nginx", .. names.Select(machines.EngineOf)])).Succeeded();
        foreach (string machine in names)
        {
            await machines.SucceedAsync(machine, "docker tag nginx nginx:alpine");
        }

        string printed = await InstallPage.RunTextAsync(page[secondStep..], machines, ("192.0.2.1", machines.AddressOf("node-1")));

        Assert.Equal(2, printed.Split("<title>Welcome to nginx").Length - 1);
        Assert.Contains("node-2 is drained", printed, StringComparison.Ordinal);
    }
}
