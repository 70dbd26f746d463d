// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Install.Tests;

/// <summary>Runs the install guide's commands for the container image on three machines, each with its own Docker Engine.</summary>
[Needs(TestMachine.Root, "dockerd", "openssl")]
public sealed class ContainerImageTests
{
    private const string Containers = "docker ps --quiet --no-trunc --filter label=com.docker.swarm.service.name=web | sort";

    [Fact]
    public async Task ContainerImage_ThreeMachines_RunFiveReplicas_WhichContinueWhileANodeRestarts()
    {
        await using DockerMachines machines = await DockerMachines.StartAsync(3, await ReleaseFiles.GetFolderAsync());

        string output = await InstallPage.RunAsync(
            "Container image",
            machines,
            ("nginx:alpine", PrivateEngine.Image),
            ("--privileged", Privileged())
        );

        Assert.Matches("web .* 5/5", output);

        // The containers now use the docker0 bridge. The manager must still advertise the address that other machines can reach.
        string containers = await SucceedAsync(machines, Containers);
        Assert.NotEmpty(containers);
        await SucceedAsync(machines, "docker restart swarmd");
        await Eventually.TrueAsync(
            "the first node is READY again",
            async () =>
                (await machines.RunAsync("node-1", "docker exec swarmd swarmctl node ls --filter name=node-1")).Output.Contains(
                    " READY ",
                    StringComparison.Ordinal
                ),
            async () => (await machines.RunAsync("node-1", "docker logs --tail 20 swarmd 2>&1")).Output
        );
        Assert.Contains(
            "192.0.2.1:4242",
            await SucceedAsync(machines, "docker exec swarmd swarmctl node inspect node-1"),
            StringComparison.Ordinal
        );
        Assert.Equal(containers, await SucceedAsync(machines, Containers));
    }

    // Some virtual machines lack the SYS_RESOURCE capability. A container can't be privileged there, so it gets all the other capabilities.
    private static string Privileged()
    {
        const int SysResource = 24;
        string rights = File.ReadLines("/proc/self/status").First(static line => line.StartsWith("CapBnd:", StringComparison.Ordinal));
        return (Convert.ToUInt64(rights["CapBnd:".Length..].Trim(), 16) >> SysResource & 1) == 1
            ? "--privileged"
            : "--cap-add ALL --security-opt seccomp=unconfined --security-opt systempaths=unconfined";
    }

    private static async Task<string> SucceedAsync(DockerMachines machines, string script) =>
        (await machines.RunAsync("node-1", script)).Succeeded().Output;
}
