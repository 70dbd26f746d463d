// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>
/// The <c>swarmctl port-forward</c> command. It keeps listening after a connection fails, and exits when it detects that the target is
/// gone.
/// </summary>
internal static class PortForwardCommand
{
    private const int MaxConnections = 1024;

    public static Command Build(Cli cli)
    {
        Argument<string> name = new("sandbox or task") { Description = $"The target: {TaskTarget.Help}" };
        Argument<string> ports = new("port") { Description = "[LOCAL:]REMOTE, such as 8080:80. Use :80 to pick a free local port" };
        Option<IPAddress?> address = Flag.Parsed(
            "--address",
            "Local address to listen on. Anyone who can reach it can use the port. Default: 127.0.0.1",
            "ip",
            static text =>
                IPAddress.TryParse(text, out IPAddress? ip)
                    ? ip
                    : throw new SwarmException(SwarmErrorCode.InvalidArgument, "use an IP address, such as ::1")
        );
        const string Description = "Forward a local TCP port to a sandbox or task. Example: swarmctl port-forward alice 8080:80";
        return cli.CreateCommand("port-forward", Description, [name, ports, address], async run =>
        {
            string[] parts = run.Get(ports).Split(':', 2);
            int remote = ParsePort(parts[^1]);
            var local = new IPEndPoint(run.Get(address) ?? IPAddress.Loopback, parts[0] is "" or "0" ? 0 : ParsePort(parts[0]));
            TaskTarget target = await TaskTarget.FindAsync(run, run.Get(name));
            await (target.Sandbox?.WaitUntilReadyAsync(run.Cancellation) ?? RequireTaskAsync(run, target));
            try
            {
                using var listener = new TcpListener(local);
                listener.Start();
                await run.Output.WriteLineAsync($"Forwarding from {listener.LocalEndpoint} -> {remote}");
                await Parallel.ForEachAsync(
                    AcceptAsync(listener, run.Cancellation),
                    new ParallelOptions { MaxDegreeOfParallelism = MaxConnections, CancellationToken = run.Cancellation },
                    (socket, token) => ForwardAsync(run with { Cancellation = token }, socket, target, remote)
                );
            }
            catch (SocketException e)
            {
                throw new IOException($"cannot listen on {local}: {e.Message}. Use :{remote} to pick a free port", e);
            }
        });
    }

    private static int ParsePort(string text)
    {
        bool isValid = ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ushort port) && port > 0;
        Cli.Require(isValid, $"invalid port '{text}'. Use [LOCAL:]REMOTE with numbers from 1 to 65535");
        return port;
    }

    private static async Task RequireTaskAsync(Invocation run, TaskTarget target)
    {
        ClusterTask task = await run.Client.Tasks.GetAsync(target.TaskId, run.Cancellation);
        Cli.Require(task.ObservedState() <= TaskState.Running && task.DesiredState != TaskState.Remove, $"task {task.Id} has stopped");
    }

    private static async IAsyncEnumerable<Socket> AcceptAsync(TcpListener listener, [EnumeratorCancellation] CancellationToken token)
    {
        while (true)
        {
            yield return await listener.AcceptSocketAsync(token);
        }
    }

    private static async ValueTask ForwardAsync(Invocation run, Socket socket, TaskTarget target, int port)
    {
        try
        {
            socket.NoDelay = true;
            await using TaskConnection remote = await (
                target.Sandbox?.ConnectAsync(port, run.Cancellation) ?? run.Client.Tasks.ConnectAsync(target.TaskId, port, run.Cancellation)
            );
            await RelayAsync(socket, remote, run.Cancellation);
        }
        catch (Exception e) when (e is IOException or SocketException or SwarmException && e is not SandboxStoppedException)
        {
            // Reset the connection, so that the client does not mistake a partial response for a complete one.
            socket.Close(timeout: 0);
            if (target.Sandbox is null && e is SwarmException { Code: SwarmErrorCode.NotFound or SwarmErrorCode.FailedPrecondition })
            {
                await RequireTaskAsync(run, target);
            }

            await run.WarnAsync([$"a connection to port {port} failed: {e.Message}"]);
        }
        finally
        {
            socket.Dispose();
        }
    }

    private static async Task RelayAsync(Socket socket, TaskConnection remote, CancellationToken cancellationToken)
    {
        await using var local = new NetworkStream(socket);
        using var failed = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task sending = SendAsync();
        Task receiving = ReceiveAsync();
        if ((await Task.WhenAny(sending, receiving)).IsFaulted)
        {
            await failed.CancelAsync();
        }

        await Task.WhenAll(sending, receiving);

        async Task SendAsync()
        {
            try
            {
                await local.CopyToAsync(remote, failed.Token);
                await remote.CompleteWritesAsync(failed.Token);
            }
            catch (IOException e) when (e.InnerException is SwarmException)
            {
                // The server may have responded before closing. Let the receive side deliver that response and then report any error.
            }
        }

        async Task ReceiveAsync()
        {
            await remote.CopyToAsync(local, failed.Token);
            socket.Shutdown(SocketShutdown.Send);
        }
    }
}
