// SPDX-License-Identifier: Apache-2.0
using BenchmarkDotNet.Attributes;
using Swarm.Raft.Storage;

namespace Micro.RaftLog;

/// <summary>Measures record encryption and decryption, without disk I/O.</summary>
[MemoryDiagnoser]
public class CipherBenchmarks : IDisposable
{
    private readonly AesGcmLogCipher _cipher = new(1, new byte[AesGcmLogCipher.KeyBytes]);
    private readonly byte[] _associated = new byte[17];
    private byte[] _text = [];
    private byte[] _encrypted = [];
    private byte[] _opened = [];

    /// <summary>
    /// Gets or sets the size of the record in bytes: a small entry, a batch of 128 entries, a snapshot chunk, or a large entry.
    /// </summary>
    [Params(600, 68_000, 65_536, 1_048_576)]
    public int Bytes { get; set; }

    /// <summary>Encrypts one record for the decryption test.</summary>
    [GlobalSetup]
    public void Prepare()
    {
        _text = new byte[Bytes + _cipher.Overhead];
        _encrypted = new byte[_text.Length];
        _opened = new byte[_text.Length];
        _cipher.Encrypt(_encrypted, _associated);
    }

    /// <summary>Encrypts the record.</summary>
    [Benchmark]
    public uint Encrypt() => _cipher.Encrypt(_text, _associated);

    /// <summary>Copies and decrypts the record.</summary>
    [Benchmark]
    public void Open()
    {
        _encrypted.CopyTo(_opened, 0);
        _cipher.Decrypt(1, _opened, _associated);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _cipher.Dispose();
        GC.SuppressFinalize(this);
    }
}
