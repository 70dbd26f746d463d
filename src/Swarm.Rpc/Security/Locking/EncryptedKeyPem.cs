// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;

namespace Swarm.Rpc.Internal;

/// <summary>Reads and writes encrypted private keys as PEM text, labeled <c>SWARM SEALED KEY</c> to make the file recognizable.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class EncryptedKeyPem
{
    private const string Label = "SWARM SEALED KEY";
    private static readonly byte[] Begin = Encoding.ASCII.GetBytes($"-----BEGIN {Label}-----");

    /// <summary>Checks whether a key file contains an encrypted key.</summary>
    /// <param name="stored">The file contents.</param>
    public static bool IsEncrypted(ByteString stored)
    {
        ArgumentNullException.ThrowIfNull(stored);
        return stored.Span.StartsWith(Begin);
    }

    /// <summary>Writes an encrypted key as PEM.</summary>
    /// <returns>The PEM text.</returns>
    public static ByteString Write(ReadOnlySpan<byte> payload) => ByteString.CopyFromUtf8(PemEncoding.WriteString(Label, payload) + "\n");

    /// <summary>Reads an encrypted key from PEM.</summary>
    /// <returns>The encrypted bytes, or null if the PEM is incomplete or has a different label.</returns>
    public static byte[]? Read(ByteString stored)
    {
        string text = stored?.ToStringUtf8() ?? "";
        return PemEncoding.TryFind(text, out PemFields fields) && text[fields.Label] == Label
            ? Convert.FromBase64String(text[fields.Base64Data])
            : null;
    }
}
