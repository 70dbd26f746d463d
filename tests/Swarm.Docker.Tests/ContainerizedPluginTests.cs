// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests;

/// <summary>Tests a storage plugin that runs in a container, and really mounts its volumes.</summary>
public sealed class ContainerizedPluginTests
{
    [Fact]
    public async Task WithoutSharedPropagation_TheTaskIsRejected_AndFollowingTheErrorWorks()
    {
        await using PrivateEngine engine = await PrivateEngine.StartAsync(
            new() { HasPrivateRunDirectory = true },
            TestContext.Current.CancellationToken
        );
        string home = Path.Combine(engine.Root, "node");
        string plugin = Tool.Path("VolumePlugin");
        string dotnet = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "../../.."));
        string ctl = $"{Tool.Path("swarmctl")} --socket {home}/control.sock";
        Task<ToolResult> RunAsync(string script)
        {
            string[] command = engine.CommandOnMachine("bash", "-ec", $"export DOCKER_HOST={engine.Endpoint.OriginalString}\n{script}");
            return Tool.RunProgramAsync(command[0], null, command[1..]);
        }

        // The image has no .NET, so the container borrows this machine's.
        async Task StartPluginAsync(string propagation) =>
            (
                await RunAsync(
                    $"""
                    docker rm --force plugin
                    rm -f {home}/run/files.sock
                    borrowed=$(for d in /usr /lib /lib64 {dotnet} {Path.GetDirectoryName(
                        plugin
                    )}; do [ ! -e $d ] || echo $d; done | sort -u)
                    docker run --detach --name plugin --privileged --network none $(for d in $borrowed; do echo -v $d:$d:ro; done) \
                      -e DOTNET_ROOT={dotnet} -e DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1 -v {home}/run:/sockets -v {home}/storage:/storage \
                      -v {home}/state-volumes:{home}/state-volumes{propagation} --entrypoint {plugin} localhost/test \
                      --socket /sockets/files.sock --data /storage --node node-1 --mount true
                    """
                )
            ).Succeeded();
        Task UntilAsync(string what, string script) =>
            Eventually.TrueAsync(
                what,
                async () => (await RunAsync(script)).ExitCode == 0,
                async () => $"{await RunAsync($"docker logs --tail 20 plugin; {ctl} task ls --all; {ctl} service why notes")}"
            );

        // Under systemd, all mounts are shared.
        string prepare = $"mkdir -p {home}/{{run,storage,state-volumes}}; mount --bind {home} {home}; mount --make-rshared {home}";
        (await RunAsync($"{prepare}; docker tag {PrivateEngine.Image} localhost/test")).Succeeded();
        await StartPluginAsync("");
        await UntilAsync("the plugin listens", $"[ -S {home}/run/files.sock ]");
        string[] swarmd = engine.CommandOnMachine([
            Tool.Path("swarmd"),
            .. $"--state-dir {home}/state --hostname node-1 --listen-control-api {home}/control.sock --networks off".Split(' '),
            .. $"--listen-remote-api 127.0.0.1:4242 --executor docker --engine-addr {engine.Endpoint.OriginalString}".Split(' '),
            .. $"--volume-plugin files={home}/run/files.sock".Split(' '),
        ]);
        NodeProcess node = NodeProcess.StartProgram(swarmd[0], [], swarmd[1..]);
        try
        {
            await node.WaitForSessionAsync();
            (
                await RunAsync(
                    $"""
                    {ctl} volume create --driver files data
                    {ctl} service create --name notes --image localhost/test --mount type=cluster,source=data,target=/data \
                      --command sh --args=-c --args 'touch /data/written; exec sleep 999'
                    """
                )
            ).Succeeded();
            string local = $"find {home}/state-volumes -name written";
            await UntilAsync("the task is rejected or writes", $"{ctl} service why notes | grep rshared || {local} | grep .");

            Assert.Equal("", (await RunAsync(local)).Succeeded().Output);
            MessageAssert.Mentions((await RunAsync($"{ctl} service why notes")).Output, $"{home}/state-volumes", "rshared");

            await StartPluginAsync(":rshared");

            await UntilAsync("the task writes to the storage", $"[ -e {home}/storage/volumes/data/written ]");
        }
        finally
        {
            await node.KillAsync();
            await node.DisposeAsync();
        }
    }
}
