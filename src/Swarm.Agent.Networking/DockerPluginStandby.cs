// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;

namespace Swarm.Agent.Networking;

/// <summary>
/// Rejects Docker's calls to the network driver of a stopped node. Docker retries each unanswered call for 15 seconds, so without a
/// standby, stopping a container on a cluster network is slow and Docker forces its own shutdown. Thread-safe.
/// </summary>
/// <remarks>
/// A node never starts a standby itself. <c>swarmd</c> runs one in a background process when it exits. The standby only reads the state
/// directory, so the node can start again at any time.
/// </remarks>
public static class DockerPluginStandby
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    /// <summary>Determines whether a stopped node has left containers on its networks, and their engine is running.</summary>
    /// <param name="options">The options that the node ran with.</param>
    /// <exception cref="ArgumentException">An option is missing or out of range.</exception>
    public static bool IsNeeded(NodeNetworksOptions options) => Array.Exists(ReadSandboxes(options), IsInUse);

    /// <summary>Rejects calls until the node starts again, its last container is gone, or the engine exits.</summary>
    /// <param name="options">The options that the node ran with.</param>
    /// <param name="onListening">Called once the engine's calls reach the standby. Not called if the node has already returned.</param>
    /// <param name="cancellationToken">Stops the standby.</param>
    /// <returns>A task that completes within about two seconds of the standby no longer being needed.</returns>
    /// <exception cref="ArgumentException">An option is missing or out of range.</exception>
    /// <exception cref="IOException">The socket cannot be created.</exception>
    /// <exception cref="SocketException">The socket cannot be created.</exception>
    /// <exception cref="UnauthorizedAccessException">The user cannot create the socket.</exception>
    public static async Task RunAsync(
        NodeNetworksOptions options,
        Action? onListening = null,
        CancellationToken cancellationToken = default
    )
    {
        string[] sandboxes = ReadSandboxes(options);

        // The executor looks for the driver's name in a container's error, and starts that container once the node is back.
        string reason = $"the node with the driver {options.DockerPluginName} is not running. Start swarmd";
        PluginResponse rejection = PluginResponse.Fail(reason) with { IsUnavailable = true };
        int calls = 0;
        Task<PluginResponse?> RejectAsync(string method, PluginRequest request, CancellationToken aborted)
        {
            Interlocked.Increment(ref calls);
            return Task.FromResult<PluginResponse?>(rejection);
        }

        // The plugin's path is only a link to this socket. A starting node replaces the link, and the standby never deletes it, so that it
        // cannot delete the node's socket by mistake. To Docker, a dangling link is the same as no socket.
        string link = options.DockerPluginSocket;
        string socket = $"{link}-{Environment.ProcessId}";
        await using PluginServer server = await PluginServer.StartAsync(socket, RejectAsync, cancellationToken);
        try
        {
            File.CreateSymbolicLink(link, Path.GetFileName(socket));
        }
        catch (IOException) when (File.Exists(link))
        {
            return;
        }

        onListening?.Invoke();
        using var timer = new PeriodicTimer(CheckInterval, TimeProvider.System);
        while (await timer.WaitForNextTickAsync(cancellationToken) && new FileInfo(link).LinkTarget == Path.GetFileName(socket))
        {
            // Wait for a quiet interval, because the engine calls again after removing a container that it is about to restart.
            if (Interlocked.Exchange(ref calls, 0) == 0 && !Array.Exists(sandboxes, IsInUse))
            {
                return;
            }
        }
    }

    private static string[] ReadSandboxes(NodeNetworksOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        DriverState state = new DriverStateFile(options.DockerStateFile, NullLogger.Instance).Load();
        return [.. state.Endpoints.Values.Select(static e => e.Sandbox).OfType<string>()];
    }

    // The engine keeps namespaces in EXEC-ROOT/netns, and serves EXEC-ROOT/metrics.sock until it exits. Its API socket is no use here: it
    // closes before the containers stop, and under systemd, connecting to it starts the engine.
    private static bool IsInUse(string sandbox) =>
        SandboxWatch.IsNamespace(sandbox)
        && PluginFolder.Probe($"{Path.GetDirectoryName(sandbox)}/../metrics.sock") != SocketError.ConnectionRefused;
}
