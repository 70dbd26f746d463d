// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;

namespace Swarm.Raft.Storage;

/// <summary>An <see cref="AesGcmLogCipher"/> data key and the session keys derived from it.</summary>
internal sealed class LogDataKey : IDisposable
{
    // NIST SP 800-38D §8.3 allows 2^32 encryptions per key.
    internal const ulong MaxEncryptions = 1UL << 32;

    // Limits the session key cache. The log has one session per restart since its oldest record; evicted keys are simply derived again.
    private const int MaxOpened = 64;
    private readonly Lock _lock = new();
    private readonly byte[] _material;
    private readonly Action<Span<byte>> _random;
    private readonly ulong _maxEncryptions;
    private volatile LogKeySession? _encrypting;
    private volatile LogKeySession[] _opened = [];

    internal LogDataKey(uint id, ReadOnlySpan<byte> material, Action<Span<byte>> random, ulong maxEncryptions)
    {
        Id = id;
        _material = material.ToArray();
        _random = random;
        _maxEncryptions = maxEncryptions;
    }

    internal uint Id { get; }

    internal bool HasMaterial(ReadOnlySpan<byte> material) => CryptographicOperations.FixedTimeEquals(_material, material);

    /// <summary>Returns the current encryption session and an unused counter value for it.</summary>
    internal LogKeySession Next(out ulong number)
    {
        while (true)
        {
            LogKeySession session = _encrypting ?? Begin(null);
            number = session.NextNumber();
            if (number <= _maxEncryptions)
            {
                return session;
            }

            Begin(session);
        }
    }

    /// <summary>Gets the session with a given salt.</summary>
    internal LogKeySession GetSession(ReadOnlySpan<byte> salt)
    {
        foreach (LogKeySession known in _opened)
        {
            if (salt.SequenceEqual(known.Salt))
            {
                return known;
            }
        }

        lock (_lock)
        {
            LogKeySession session = Array.Find(_opened, new Salted(salt.ToArray()).Is) ?? new LogKeySession(_material, salt);
            LogKeySession[] others = Array.FindAll(_opened, s => s != session);
            if (others.Length == MaxOpened)
            {
                others[^1].Dispose();
                others = others[..^1];
            }

            _opened = [session, .. others];
            return session;
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _encrypting?.Dispose();
            foreach (LogKeySession session in _opened)
            {
                session.Dispose();
            }

            _opened = [];
        }
    }

    private LogKeySession Begin(LogKeySession? full)
    {
        lock (_lock)
        {
            if (_encrypting is { } other && other != full)
            {
                return other;
            }

            Span<byte> salt = stackalloc byte[AesGcmLogCipher.SaltBytes];
            _random(salt);
            _encrypting?.Dispose();
            var newSession = new LogKeySession(_material, salt);
            _encrypting = newSession;
            return newSession;
        }
    }

    private readonly struct Salted(byte[] salt)
    {
        internal bool Is(LogKeySession session) => salt.AsSpan().SequenceEqual(session.Salt);
    }
}

/// <summary>A session key derived from a data key and a salt. Pools AES-GCM instances, which are not thread-safe.</summary>
internal sealed class LogKeySession : IDisposable
{
    private const int MaxIdle = 4;
    private readonly byte[] _key;
    private readonly AesGcm?[] _idle = new AesGcm?[MaxIdle];
    private long _numbers;
    private volatile bool _closed;

    internal LogKeySession(ReadOnlySpan<byte> dataKey, ReadOnlySpan<byte> salt)
    {
        Salt = salt.ToArray();
        _key = new byte[AesGcmLogCipher.KeyBytes];
        HKDF.DeriveKey(HashAlgorithmName.SHA256, dataKey, _key, salt, "swarm raft log, aes-256-gcm"u8);
    }

    internal byte[] Salt { get; }

    /// <summary>Returns the next counter value, which is unique within this session.</summary>
    internal ulong NextNumber() => (ulong)Interlocked.Increment(ref _numbers);

    internal AesGcm Take()
    {
        for (int i = 0; i < MaxIdle; i++)
        {
            if (Volatile.Read(ref _idle[i]) is not null && Interlocked.Exchange(ref _idle[i], null) is { } idle)
            {
                return idle;
            }
        }

        return new AesGcm(_key, AesGcmLogCipher.TagBytes);
    }

    internal void Return(AesGcm aes)
    {
        for (int i = 0; i < MaxIdle && !_closed; i++)
        {
            if (Interlocked.CompareExchange(ref _idle[i], aes, null) is null)
            {
                return;
            }
        }

        aes.Dispose();
    }

    /// <summary>Closes the session, allowing in-flight operations to finish.</summary>
    public void Dispose()
    {
        _closed = true;
        for (int i = 0; i < MaxIdle; i++)
        {
            Interlocked.Exchange(ref _idle[i], null)?.Dispose();
        }
    }
}
