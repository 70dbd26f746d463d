// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Text;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Exec;

/// <summary>A connection that BusyBox relays over the standard streams of an exec. It takes three processes in the container.</summary>
internal sealed class ExecTunnel(ExecProcess process, ExecConnection connection) : TaskConnection
{
    private const int Refused = 1;

    // nc only connects. Of its two BusyBox variants, one cannot report success, and the other does not pass on the server's end-of-file.
    private const string ConnectScript = """exec "$0" nc "$1" "$2" -e "$0" sh -c "$3" "$0" 6<&0 7>&1""";

    // The socket is on descriptors 0 and 1, and the exec's streams are on 6 and 7. A leading plus sign reports success. dd copies, because
    // cat's sendfile locks the pipe while it waits. A shell cannot half-close a socket, but httpd does so after a silent CGI script.
    private static readonly string RelayScript = """
        exec 5<&0 2>/dev/null
        "$0" dd bs=32k <&6 & up=$!
        trap 'kill $up' CHLD
        { printf +; exec "$0" dd bs=32k; } <&5 >&7 &
        trap '' HUP
        wait $up
        trap - CHLD
        kill -0 $! && printf 'GET /cgi-bin/eof HTTP/1.0\n\n' | "$0" httpd -i -c /dev/null -h "${0%/*}"
        wait
        """.ReplaceLineEndings("\n");

    private ReadOnlyMemory<byte> _unread;
    private int _isClosed;

    /// <summary>Connects, or returns null if nothing is listening.</summary>
    public static async Task<TaskConnection?> TryOpenAsync(ExecTarget target, IPAddress address, int port, CancellationToken stop)
    {
        await target.Tools.InstallAsync(target.Container, stop);
        var start = new ExecStart
        {
            Command = { BusyBox.Program, "sh", "-c", ConnectScript, BusyBox.Program, address.ToString(), $"{port}", RelayScript },
            Dir = "/",
        };
        EngineAccess access = target.Services.Access;
        ExecProcess relay = await ExecProcess.CreateAsync(target, start, stop);
        ExecTunnel? tunnel = new(relay, await relay.StartAsync(terminal: null, stop));
        try
        {
            ReadOnlyMemory<byte> first = await access.LimitAsync(tunnel.ReadChunkAsync, stop);
            if (first.Span is [(byte)'+', ..])
            {
                ExecTunnel opened = tunnel;
                opened._unread = first[1..];
                tunnel = null;
                return opened;
            }

            int? exitCode = first.IsEmpty ? await access.LimitAsync(relay.WaitAsync, stop) : null;
            if (exitCode == Refused)
            {
                return null;
            }

            target.Tools.Invalidate();
            string reason = exitCode is { } code
                ? $"The relay exited with code {code}"
                : Encoding.UTF8.GetString(first.Span).ReplaceLineEndings(" ");
            throw new SwarmException(
                SwarmErrorCode.ResourceExhausted,
                $"cannot relay port {port}: the container may have reached its pid or memory limit. {reason}".TrimEnd()
            );
        }
        finally
        {
            tunnel?.Dispose();
        }
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        try
        {
            _unread = _unread.IsEmpty ? await ReadChunkAsync(cancellationToken) : _unread;
        }
        catch (SwarmException e)
        {
            throw new IOException(e.Message, e);
        }

        int count = Math.Min(buffer.Length, _unread.Length);
        _unread[..count].CopyTo(buffer);
        _unread = _unread[count..];
        return count;
    }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        await connection.WriteAsync(buffer, cancellationToken);

    public override Task CompleteWritesAsync(CancellationToken cancellationToken = default) => connection.CloseInputAsync();

    protected override void Dispose(bool disposing)
    {
        if (disposing && Interlocked.Exchange(ref _isClosed, 1) == 0)
        {
            // The relay exits when the server closes its side in turn. If the server does not, the relay is killed.
            connection.Dispose();
            _ = process.StopAsync(linger: true);
        }

        base.Dispose(disposing);
    }

    private async Task<ReadOnlyMemory<byte>> ReadChunkAsync(CancellationToken stop)
    {
        while (await connection.ReadAsync(stop) is { } chunk)
        {
            if (chunk.Stream == LogStream.Stdout)
            {
                return chunk.Data;
            }
        }

        return ReadOnlyMemory<byte>.Empty;
    }
}
