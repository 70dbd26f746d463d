// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Hosting.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Rpc.Links;

namespace Swarm.Hosting.Tests.Transport;

/// <summary>An attacker's client, which sends arbitrary frames and ignores the server's limits.</summary>
internal sealed class RawLink(SslStream tls) : IDisposable
{
    /// <summary>Gets the call limit from the server's greeting, or null if the server closed the connection without a greeting.</summary>
    public uint? MaxCalls { get; private set; }

    public static async Task<RawLink> ConnectAsync(RpcServer server, NodeCredentials? credentials)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(server.RemoteEndPoint!);
        var tls = new SslStream(new NetworkStream(socket, ownsSocket: true));
        await tls.AuthenticateAsClientAsync(
            new SslClientAuthenticationOptions
            {
                TargetHost = SwarmRoleNames.Manager,
                ApplicationProtocols = [LinkFrames.Protocol],
                ClientCertificateContext = credentials is null ? null : TlsMaterial.Of(credentials).Context,
                RemoteCertificateValidationCallback = static (_, _, _, _) => true,
                AllowTlsResume = false,
            }
        );
        var link = new RawLink(tls);
        link.MaxCalls = await link.ReadAsync() is { } greeting ? LinkHandshake.Parser.ParseFrom(greeting.Payload).MaxCalls : null;
        return link;
    }

    /// <summary>Sends a frame. Returns false if the connection is closed.</summary>
    public Task<bool> SendAsync(FrameType type, uint call, byte[] payload)
    {
        var frame = new ArrayBufferWriter<byte>();
        LinkFrames.Write(frame, type, call, payload);
        return SendAsync(frame.WrittenMemory);
    }

    public async Task<bool> SendAsync(ReadOnlyMemory<byte> bytes) =>
        await Record.ExceptionAsync(async () => await tls.WriteAsync(bytes)) is null;

    public Task<bool> StartAsync(uint call, string method, Metadata? headers = null) =>
        SendAsync(FrameType.Start, call, new LinkCallStart { Method = method, Headers = { LinkFrames.ToHeaders(headers) } }.ToByteArray());

    /// <summary>Reads the next frame. Returns null if the connection is closed.</summary>
    public async Task<(FrameType Type, byte[] Payload)?> ReadAsync()
    {
        try
        {
            byte[] header = new byte[LinkFrames.HeaderSize];
            await tls.ReadExactlyAsync(header).AsTask().WaitAsync(TestLimits.Hang);
            byte[] payload = new byte[BinaryPrimitives.ReadInt32BigEndian(header.AsSpan(5))];
            await tls.ReadExactlyAsync(payload);
            return ((FrameType)header[0], payload);
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>Reads until a call completes. Returns null if the connection closes first.</summary>
    public async Task<LinkCallStatus?> ReadEndAsync()
    {
        while (await ReadAsync() is { } frame)
        {
            if (frame.Type == FrameType.End)
            {
                return LinkCallStatus.Parser.ParseFrom(frame.Payload);
            }
        }

        return null;
    }

    public void Dispose() => tls.Dispose();
}
