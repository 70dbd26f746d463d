// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Security.Cryptography;
using Swarm.Raft.Storage;

namespace Swarm.Raft.Tests.Storage;

/// <summary>AES-256-GCM with keys derived from their numbers. The nonce and tag follow the ciphertext.</summary>
internal sealed class AesTestCipher : ILogCipher
{
    private const int NonceSize = 12;
    private const int TagSize = 16;
    private readonly Dictionary<uint, AesGcm> _keys = [];
    private uint _current;

    internal AesTestCipher(params ReadOnlySpan<uint> keys)
    {
        foreach (uint key in keys)
        {
            Add(key);
        }
    }

    public int Overhead => NonceSize + TagSize;

    /// <summary>Adds a key and makes it the current key.</summary>
    internal void Add(uint key)
    {
        byte[] bytes = new byte[32];
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, key);
        _keys[key] = new AesGcm(bytes, TagSize);
        _current = key;
    }

    internal void Forget(uint key) => _keys.Remove(key);

    public bool HasKey(uint keyId) => _keys.ContainsKey(keyId);

    public uint Encrypt(Span<byte> text, ReadOnlySpan<byte> associated)
    {
        Span<byte> plain = text[..^Overhead];
        Span<byte> nonce = text.Slice(plain.Length, NonceSize);
        RandomNumberGenerator.Fill(nonce);
        _keys[_current].Encrypt(nonce, plain, plain, text[^TagSize..], associated);
        return _current;
    }

    public void Decrypt(uint keyId, Span<byte> text, ReadOnlySpan<byte> associated)
    {
        Span<byte> plain = text[..^Overhead];
        _keys[keyId].Decrypt(text.Slice(plain.Length, NonceSize), plain, text[^TagSize..], plain, associated);
    }
}
