// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net.Sockets;
using Grpc.Core;
using Grpc.Net.Client;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Rpc.Internal;

/// <summary>
/// Connects to storage plugins over Unix sockets, which are protected by file permissions rather than TLS. Connections open on first use
/// and reopen after a plugin restarts. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class VolumePluginSockets : IVolumePlugins, IDisposable
{
    private readonly SortedDictionary<string, GrpcChannel> _channels = new(StringComparer.Ordinal);

    /// <summary>Creates a channel for each plugin. The plugins do not need to be running yet.</summary>
    /// <param name="sockets">The name and socket path of each plugin.</param>
    /// <exception cref="SwarmException">InvalidArgument: a name is empty or duplicated, or a socket path is empty or too long.</exception>
    public VolumePluginSockets(IEnumerable<KeyValuePair<string, string>> sockets)
    {
        ArgumentNullException.ThrowIfNull(sockets);
        foreach ((string name, string path) in sockets)
        {
            if (_channels.ContainsKey(name))
            {
                throw new SwarmException(SwarmErrorCode.InvalidArgument, $"two volume plugins are named '{name}'. Use a unique name.");
            }

            _channels.Add(name, Open(name, path));
        }

        Names = [.. _channels.Keys];
    }

    /// <inheritdoc/>
    public IReadOnlyList<string> Names { get; }

    /// <inheritdoc/>
    public CallInvoker? Find(string name) => _channels.GetValueOrDefault(name)?.CreateCallInvoker();

    /// <summary>Closes all connections.</summary>
    public void Dispose()
    {
        foreach (GrpcChannel channel in _channels.Values)
        {
            channel.Dispose();
        }
    }

    private static GrpcChannel Open(string name, string path)
    {
        if (name.Length == 0 || path.Length == 0)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"'{name}={path}' is not a valid volume plugin: specify a name and a socket path"
            );
        }

        UnixDomainSocketEndPoint endPoint = RpcAddress.ParseSocket(path);
        return GrpcChannel.ForAddress(
            "http://localhost",
            new GrpcChannelOptions
            {
                HttpHandler = new SendOnceHandler(
                    new SocketsHttpHandler
                    {
                        UseProxy = false,
                        ConnectCallback = (_, cancellationToken) => ConnectAsync(name, endPoint, cancellationToken),
                    }
                ),
                DisposeHttpClient = true,
            }
        );
    }

    private static async ValueTask<Stream> ConnectAsync(string name, UnixDomainSocketEndPoint endPoint, CancellationToken cancellationToken)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(endPoint, cancellationToken);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch (SocketException e)
        {
            socket.Dispose();
            throw new SwarmException(
                SwarmErrorCode.Unavailable,
                $"cannot connect to volume plugin {name} at {endPoint}. Check that the plugin is running.",
                e
            );
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
