// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Install.Tests;

/// <summary>Runs the install guide's commands on clean Debian machines.</summary>
[Needs(TestMachine.Root, "debootstrap", "systemd-nspawn", "ssh", "dockerd", "openssl")]
public sealed class DebianTests(DebianCluster cluster) : IClassFixture<DebianCluster>
{
    [Fact]
    public void DebianPackage_ThreeMachines_RunFiveReplicas() => Assert.Matches(@"sleeper .* 5/5", cluster.Output);

    [Fact]
    public Task Status_OfTheService_NamesTheManager() =>
        cluster.WaitUntilAsync("systemctl show swarmd --property StatusText", "StatusText=Manager: session with the manager at ");

    [Fact]
    public async Task DebianPackage_Installed_StartsNoNode()
    {
        string printed = await cluster.Machines.SucceedAsync("node-4", "apt-get install -y ./swarmd_*_amd64.deb && swarmctl version");
        string state = await cluster.Machines.SucceedAsync("node-4", "systemctl is-enabled swarmd || systemctl is-active swarmd || true");

        Assert.Contains("swarmd is installed but not running yet.", printed, StringComparison.Ordinal);
        Assert.Equal("disabled\ninactive\n", state);
    }

    [Fact]
    public async Task Upgrade_RunningNode_ContinuesItsTasksWithTheNewVersion()
    {
        const string Tasks = "pgrep --exact --list-full sleep";
        const string Version = "dpkg-query --show --showformat '${Version}' swarmd";
        await cluster.Machines.SucceedAsync(
            "node-2",
            """
            dpkg-deb --raw-extract swarmd_*.deb newer
            sed -i 's/^Version: .*/&.1/' newer/DEBIAN/control
            rm swarmd_*.deb
            dpkg-deb -Znone --build newer swarmd_newer_amd64.deb
            """
        );
        string node = await cluster.Machines.SucceedAsync("node-2", "systemctl show swarmd --property MainPID");
        string version = await cluster.Machines.SucceedAsync("node-2", Version);
        string tasks = await cluster.Machines.SucceedAsync("node-2", Tasks);

        await InstallPage.RunAsync("Upgrade a cluster", cluster.Machines, cluster.Replaced);

        Assert.Equal(version + ".1", await cluster.Machines.SucceedAsync("node-2", Version));
        Assert.NotEqual(node, await cluster.Machines.SucceedAsync("node-2", "systemctl show swarmd --property MainPID"));
        Assert.Equal("active\n", await cluster.Machines.SucceedAsync("node-2", "systemctl is-active swarmd"));
        Assert.Equal(tasks, await cluster.Machines.SucceedAsync("node-2", Tasks));
        await cluster.WaitUntilAsync("swarmctl node ls --filter name=node-2", " READY ");
    }

    [Fact]
    public async Task Remove_Machine_KeepsTheServiceComplete()
    {
        await InstallPage.RunAsync("Remove a machine", cluster.Machines, cluster.Replaced);

        Assert.DoesNotContain("node-3", await cluster.Machines.SucceedAsync("node-1", "swarmctl node ls"), StringComparison.Ordinal);
        Assert.Empty(await cluster.Machines.SucceedAsync("node-3", "ls -d /usr/bin/swarm* /usr/lib/swarmd /etc/swarmd 2>&- || true"));
        await cluster.WaitUntilAsync("swarmctl service ls", " 5/5");
    }

    [Fact]
    public async Task Remove_PackageOfANodeInACluster_SaysThatItsTasksContinue()
    {
        string printed = await cluster.Machines.SucceedAsync(
            "node-4",
            """
            apt-get install -y ./swarmd_*_amd64.deb
            install -D /dev/null /var/lib/swarmd/certificates/swarm-node.key
            apt-get purge -y swarmd
            rm -r /var/lib/swarmd
            """
        );

        Assert.Contains("This node has not left its cluster. Its tasks may still be running", printed, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Package_HasNativePrograms_ThatNeedOpenSsl()
    {
        string needed = await cluster.Machines.SucceedAsync("node-1", "dpkg-query --show --showformat '${Depends}' swarmd");
        string runtime = await cluster.Machines.SucceedAsync("node-1", "find /usr/lib/swarmd/ -name libcoreclr.so");

        Assert.Empty(runtime);
        Assert.Contains("libssl3", needed, StringComparison.Ordinal);
    }

    [Fact]
    public async Task DotnetTool_OnAnotherComputer_ControlsTheCluster()
    {
        DirectoryInfo home = Directory.CreateTempSubdirectory("swarm-computer-");
        string packages = home.CreateSubdirectory("artifacts/package").FullName;
        await ReleaseFiles.BuildAsync(
            "dotnet",
            "pack",
            Path.Combine(Tool.Root, "samples", "swarmctl"),
            "--no-build",
            "-c",
            "Release",
            "-o",
            packages,
            "-p:MinVerVersionOverride=0.0.0"
        );
        cluster.Machines.Environment = new Dictionary<string, string>
        {
            ["HOME"] = home.FullName,
            ["DOTNET_CLI_HOME"] = home.FullName,
            ["NUGET_PACKAGES"] = Path.Combine(home.FullName, "cache"),
            ["PATH"] = $"{home.FullName}/.dotnet/tools:{System.Environment.GetEnvironmentVariable("PATH")}",
            ["DOTNET_SKIP_FIRST_TIME_EXPERIENCE"] = "1",
            ["DOTNET_GENERATE_ASPNET_CERTIFICATE"] = "false",
            ["DOTNET_ADD_GLOBAL_TOOLS_TO_PATH"] = "false",
        };

        string nodes = await InstallPage.RunAsync(
            "Install swarmctl on your computer",
            cluster.Machines,
            [("scp root@192.0.2.1:alice.swarm .", cluster.Machines.GetCopyCommand("node-1", "alice.swarm")), .. cluster.Replaced]
        );

        Assert.Contains(" node-1 ", nodes, StringComparison.Ordinal);
        home.Delete(recursive: true);
    }
}
