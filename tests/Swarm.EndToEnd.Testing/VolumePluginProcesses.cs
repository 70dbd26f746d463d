// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Testing;

/// <summary>One process of <c>samples/VolumePlugin</c> for each node. All of them use the same directory, like a network file system.</summary>
/// <param name="directory">A directory for the sockets and for the volumes, which are in <c>shared/volumes</c>.</param>
public sealed class VolumePluginProcesses(string directory) : IAsyncDisposable
{
    private readonly List<NodeProcess> _processes = [];

    /// <summary>Starts the plugins, and waits until they listen. The first node is in the zone a, all others are in the zone b.</summary>
    /// <param name="nodes">The names of the nodes.</param>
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
                $"the plugin of {node} listens",
                () => Task.FromResult(UnixSockets.IsListening(SocketOf(node))),
                () => Task.FromResult(plugin.Output)
            );
        }
    }

    /// <summary>Gets the arguments of swarmd that add the plugin with the name <c>files</c>.</summary>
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
