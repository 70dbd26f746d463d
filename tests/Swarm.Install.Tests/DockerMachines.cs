// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.Install.Tests;

/// <summary>
/// Machines with a Docker Engine at the default address, built on the private engines from eng/labs/engine.sh. Each has its own /run and
/// /var/lib, and an address on a shared network, starting at <c>192.0.2.1</c>.
/// </summary>
internal sealed class DockerMachines : IMachines, IAsyncDisposable
{
    private readonly string _folder;
    private readonly Dictionary<string, PrivateEngine> _engines = new(StringComparer.Ordinal);

    private DockerMachines(string folder) => _folder = folder;

    /// <summary>Starts machines named node-1, node-2 and so on.</summary>
    /// <param name="count">The number of machines.</param>
    /// <param name="folder">The working directory for scripts.</param>
    public static async Task<DockerMachines> StartAsync(int count, string folder)
    {
        var machines = new DockerMachines(folder);
        try
        {
            PrivateEngine[] engines = await Task.WhenAll(
                Enumerable.Range(1, count).Select(static n => PrivateEngine.StartAsync(new PrivateEngineOptions { Name = $"node-{n}" }))
            );
            for (int i = 0; i < count; i++)
            {
                machines._engines.Add($"node-{i + 1}", engines[i]);
            }

            for (int i = 0; i < count; i++)
            {
                await machines.PrepareAsync(i + 1, engines[i], engines[0]);
            }

            return machines;
        }
        catch
        {
            await machines.DisposeAsync();
            throw;
        }
    }

    /// <inheritdoc/>
    public Task<ToolResult> RunAsync(string machine, string script) =>
        Tool.RunLongProgramAsync(
            "nsenter",
            null,
            "--target",
            Holder(_engines[machine]),
            "--mount",
            "--net",
            "--uts",
            "--ipc",
            "--pid",
            "--",
            "env",
            "-i",
            "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
            "HOME=/run",
            "bash",
            "-euc",
            $"cd '{_folder}'\n{script}"
        );

    public async ValueTask DisposeAsync()
    {
        foreach (PrivateEngine engine in _engines.Values)
        {
            await engine.DisposeAsync();
        }
    }

    private static string Holder(PrivateEngine engine) => File.ReadAllText(Path.Combine(engine.Root, "holder.pid")).Trim();

    // The bridge is in the first machine's namespace. That machine also connects by cable, because its own address must not be on a bridge.
    private async Task PrepareAsync(int number, PrivateEngine engine, PrivateEngine first)
    {
        string name = string.Create(CultureInfo.InvariantCulture, $"node-{number}");
        string bridge = engine == first ? "ip link add switch type bridge && ip link set switch up" : "true";
        (
            await Tool.RunProgramAsync(
                "nsenter",
                null,
                "--target",
                Holder(first),
                "--net",
                "--",
                "sh",
                "-ec",
                $"""
                {bridge}
                ip link add port{number} type veth peer name lan0 netns {Holder(engine)}
                ip link set port{number} master switch up
                """
            )
        ).Succeeded();
        (
            await RunAsync(
                name,
                $"""
                ip address add 192.0.2.{number}/24 dev lan0
                ip link set lan0 up
                mount -t tmpfs tmpfs /var/lib
                mount -t tmpfs tmpfs /run
                mount --make-shared /var/lib
                mount --make-shared /run
                touch /run/docker.sock
                mount --bind '{engine.Root}/docker.sock' /run/docker.sock
                """
            )
        ).Succeeded();
    }
}
