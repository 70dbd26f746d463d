// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Testing;

/// <summary>
/// Runs one <c>samples/Operations/VolumePlugin</c> process per node. The processes share a directory to mimic a network file system.
/// </summary>
/// <param name="directory">The directory for sockets and volumes. Volumes are stored under <c>shared/volumes</c>.</param>
public sealed class VolumePluginProcesses(string directory) : IAsyncDisposable
{
    private readonly List<NodeProcess> _processes = [];

    /// <summary>
    /// Starts the plugins and waits until they are listening. The first node is in zone <c>a</c> and the rest are in zone <c>b</c>.
    /// </summary>
    /// <param name="nodes">The node names.</param>
    public async Task StartAsync(params string[] nodes)
    {
        foreach (string node in nodes)
        {
            NodeProcess plugin = NodeProcess.StartProgram(
                Tool.Path("VolumePlugin"),
                [],
                "--socket",
                SocketOf(node),
                "--data",
                Path.Combine(directory, "shared"),
                "--node",
                node,
                "--zone",
                node == nodes[0] ? "a" : "b"
            );
            _processes.Add(plugin);
            await Eventually.TrueAsync(
                $"the plugin on {node} is listening",
                () => Task.FromResult(UnixSockets.IsListening(SocketOf(node))),
                () => Task.FromResult(plugin.Output)
            );
        }
    }

    /// <summary>Gets the swarmd arguments that register the plugin as <c>files</c>.</summary>
    public string[] ArgumentsFor(string node) => ["--volume-plugin", $"files={SocketOf(node)}"];

    public async ValueTask DisposeAsync()
    {
        foreach (NodeProcess process in _processes)
        {
            await process.DisposeAsync();
        }
    }

    private string SocketOf(string node) => Path.Combine(directory, node + ".sock");
}
