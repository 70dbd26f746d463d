// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>A cipher that does not encrypt. Only checksums and file permissions protect the records.</summary>
internal sealed class NoCipher : ILogCipher
{
    /// <summary>The only instance. It has no state.</summary>
    public static readonly NoCipher Instance = new();

    private NoCipher()
    {
    }

    public int Overhead => 0;

    public bool HasKey(uint keyId) => keyId == 0;

    public uint Encrypt(Span<byte> text, ReadOnlySpan<byte> associated) => 0;

    public void Decrypt(uint keyId, Span<byte> text, ReadOnlySpan<byte> associated)
    {
    }
}
