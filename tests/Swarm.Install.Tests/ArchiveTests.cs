// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Install.Tests;

/// <summary>Runs the install guide's commands for the archive on clean machines.</summary>
[Needs(TestMachine.Root, "debootstrap", "systemd-nspawn", "ssh", "dockerd", "openssl")]
public sealed class ArchiveTests
{
    [Fact]
    public async Task Archive_ThreeMachines_RunFiveReplicas()
    {
        string[] names = ["node-1", "node-2", "node-3"];
        string archive = await ReleaseFiles.GetAsync("swarm-*-linux-*.tar.gz");
        await using DebianMachines machines = await DebianMachines.StartAsync(names);
        foreach (string machine in names)
        {
            await machines.CopyAsync(machine, archive);
        }

        string output = await InstallPage.RunAsync("Archive", machines, ("192.0.2.1", machines.AddressOf("node-1")));

        Assert.Matches("sleeper .* 5/5", output);
    }
}
