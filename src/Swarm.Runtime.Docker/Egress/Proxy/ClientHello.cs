// SPDX-License-Identifier: Apache-2.0
using System.Text;

namespace Swarm.Runtime.Docker.Egress;

/// <summary>The first message of a TLS connection (RFC 8446, section 4.1.2).</summary>
/// <param name="Records">The bytes that the client sent.</param>
/// <param name="ServerName">The name from RFC 6066, or null if there is none.</param>
internal sealed record ClientHello(byte[] Records, string? ServerName)
{
    public const byte HandshakeRecord = 22;

    private const int MaxBytes = 32 * 1024;
    private const int RecordHeaderBytes = 5;
    private const int MessageHeaderBytes = 4;

    /// <summary>Gets a fatal access_denied alert.</summary>
    public static ReadOnlyMemory<byte> AccessDenied { get; } = new byte[] { 21, 3, 3, 0, 2, 2, 49 };

    /// <summary>Reads the message, which may span records. It is stricter than a server, which might pick either of two names.</summary>
    /// <exception cref="ProxyException">The message is malformed or too large.</exception>
    public static async Task<ClientHello> ReadAsync(ProxyReader reader, CancellationToken stop)
    {
        using var records = new MemoryStream();
        using var message = new MemoryStream();
        while (message.Length < MessageHeaderBytes || message.Length < MessageHeaderBytes + ToNumber(message.GetBuffer().AsSpan(1, 3)))
        {
            int start = (int)records.Length;
            await reader.CopyAsync(records, RecordHeaderBytes, stop);
            int length = ToNumber(records.GetBuffer().AsSpan(start + 3, 2));
            Require(records.GetBuffer()[start] == HandshakeRecord && length > 0 && records.Length + length <= MaxBytes);
            await reader.CopyAsync(records, length, stop);
            await message.WriteAsync(records.GetBuffer().AsMemory(start + RecordHeaderBytes, length), stop);
        }

        return new ClientHello(records.ToArray(), FindServerName(message.ToArray()));
    }

    private static string? FindServerName(ReadOnlySpan<byte> message)
    {
        const int clientHello = 1;
        const int versionAndRandomBytes = 34;
        const int serverNameExtension = 0;
        const int hostName = 0;

        Require(Take(ref message, 1)[0] == clientHello);
        ReadOnlySpan<byte> hello = TakeVector(ref message, 3);
        Take(ref hello, versionAndRandomBytes);
        TakeVector(ref hello, 1); // Session ID
        TakeVector(ref hello, 2); // Cipher suites
        TakeVector(ref hello, 1); // Compression methods
        ReadOnlySpan<byte> extensions = hello.IsEmpty ? default : TakeVector(ref hello, 2);
        Require(message.IsEmpty && hello.IsEmpty);

        string? name = null;
        while (!extensions.IsEmpty)
        {
            int type = ToNumber(Take(ref extensions, 2));
            ReadOnlySpan<byte> data = TakeVector(ref extensions, 2);
            if (type == serverNameExtension)
            {
                ReadOnlySpan<byte> names = TakeVector(ref data, 2);
                Require(name is null && Take(ref names, 1)[0] == hostName);
                name = Encoding.Latin1.GetString(TakeVector(ref names, 2));
                Require(names.IsEmpty && data.IsEmpty);
            }
        }

        return name;
    }

    private static ReadOnlySpan<byte> TakeVector(scoped ref ReadOnlySpan<byte> bytes, int lengthBytes)
    {
        int length = ToNumber(Take(ref bytes, lengthBytes));
        return Take(ref bytes, length);
    }

    private static ReadOnlySpan<byte> Take(scoped ref ReadOnlySpan<byte> bytes, int count)
    {
        Require(count <= bytes.Length);
        ReadOnlySpan<byte> taken = bytes[..count];
        bytes = bytes[count..];
        return taken;
    }

    private static int ToNumber(ReadOnlySpan<byte> bigEndian)
    {
        int number = 0;
        foreach (byte part in bigEndian)
        {
            number = (number << 8) | part;
        }

        return number;
    }

    private static void Require(bool isValid)
    {
        if (!isValid)
        {
            throw ProxyException.Invalid("the TLS handshake is malformed");
        }
    }
}
