// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.ComponentModel;
using System.Security.Cryptography;
using Swarm.Raft.Internal;

namespace Swarm.Raft.Storage;

/// <summary>
/// Encrypts a log with AES-256-GCM (NIST SP 800-38D). It can have several data keys: it encrypts with the current key and decrypts with all
/// keys. After the first use of a key, it allocates no memory. Thread-safe.
/// <para>No nonce is used twice, because a data key never encrypts data directly. Each start of the program generates a random salt of 16
/// bytes. It derives a new key from the data key and this salt (HKDF with SHA-256, RFC 5869). With the derived key, the nonce is a counter
/// that starts at 1. Two starts have the same derived key only if they have the same salt. For a million starts (2^20), the probability is
/// below 2^-88. After 2^32 texts, the limit of SP 800-38D §8.3, a new salt is generated. The salt and the counter are stored with each
/// text. Random nonces of 96 bits would be simpler, but then a data key could encrypt only 2^32 texts in total. A busy log reaches this
/// number in less than a day.</para>
/// <para>There is one exception: a virtual machine that is restored from an image of its memory uses old counter values again. Change the
/// data key after such a restore.</para>
/// </summary>
public sealed class AesGcmLogCipher : ILogCipher, IDisposable
{
    /// <summary>The size of a data key: 32 bytes.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int KeyBytes = 32;

    internal const int SaltBytes = 16;
    internal const int TagBytes = 16;
    private const int NumberBytes = 8;
    private const int NonceBytes = 12;
    private readonly Lock _lock = new();
    private readonly IRandomBytes _random;
    private readonly ulong _maxTexts;

    // These fields are replaced, never modified, so readers need no lock.
    private volatile Dictionary<uint, LogDataKey> _keys = [];
    private volatile LogDataKey? _encrypting;

    /// <summary>Creates a cipher without keys. Call <see cref="Add"/> for each key, and <see cref="Use"/> for the current key.</summary>
    public AesGcmLogCipher()
        : this(null, LogDataKey.MaxTexts) { }

    /// <summary>Creates a cipher without keys that takes its salts from a given generator.</summary>
    /// <param name="random">Generates the salts. Null: the generator of the operating system.</param>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public AesGcmLogCipher(IRandomBytes? random)
        : this(random, LogDataKey.MaxTexts) { }

    /// <summary>Creates a cipher with a current key.</summary>
    /// <param name="keyId">The id of the key; not 0.</param>
    /// <param name="key">The key: <see cref="KeyBytes"/> random bytes.</param>
    /// <exception cref="ArgumentException">The id is 0, or the key has a wrong length.</exception>
    public AesGcmLogCipher(uint keyId, ReadOnlySpan<byte> key)
        : this()
    {
        Add(keyId, key);
        Use(keyId);
    }

    internal AesGcmLogCipher(IRandomBytes? random, ulong maxTexts)
    {
        _random = random ?? SystemRandomBytes.Instance;
        _maxTexts = maxTexts;
    }

    /// <summary>Gets the size of the salt, the counter and the tag together: 40 bytes.</summary>
    public int Overhead => SaltBytes + NumberBytes + TagBytes;

    /// <summary>Gets the id of the current key, which encrypts new data; 0 if there is none.</summary>
    internal uint CurrentKeyId => _encrypting?.Id ?? 0;

    /// <summary>Adds a key for decryption. Has no effect if the cipher already has this key.</summary>
    /// <param name="keyId">The id of the key; not 0.</param>
    /// <param name="key">The key: <see cref="KeyBytes"/> random bytes. It is copied.</param>
    /// <exception cref="ArgumentException">The id is 0 or belongs to another key, or the key has a wrong length.</exception>
    public void Add(uint keyId, ReadOnlySpan<byte> key)
    {
        ArgumentOutOfRangeException.ThrowIfZero(keyId);
        if (key.Length != KeyBytes)
        {
            throw new ArgumentException($"The key has {key.Length} bytes. It must have {KeyBytes} bytes.", nameof(key));
        }

        lock (_lock)
        {
            if (_keys.TryGetValue(keyId, out LogDataKey? known))
            {
                if (!known.HasMaterial(key))
                {
                    throw new ArgumentException($"Another key already has the id {keyId}.", nameof(keyId));
                }

                return;
            }

            _keys = new Dictionary<uint, LogDataKey>(_keys) { [keyId] = new LogDataKey(keyId, key, _random, _maxTexts) };
        }
    }

    /// <summary>Makes a key the current key, which encrypts new data.</summary>
    /// <param name="keyId">The id of a key that the cipher has.</param>
    /// <exception cref="ArgumentException">The cipher does not have this key.</exception>
    public void Use(uint keyId)
    {
        lock (_lock)
        {
            _encrypting = _keys.GetValueOrDefault(keyId)
                ?? throw new ArgumentException($"The cipher has no key {keyId}. Add the key first.", nameof(keyId));
        }
    }

    /// <summary>Removes a key. Data with this key can no longer be decrypted. Has no effect if the cipher does not have this key.</summary>
    /// <param name="keyId">The id of the key. It must not be the current key.</param>
    /// <exception cref="ArgumentException">The key is the current key.</exception>
    public void Remove(uint keyId)
    {
        lock (_lock)
        {
            if (_encrypting?.Id == keyId)
            {
                throw new ArgumentException($"The key {keyId} is the current key. Call Use with another key first.", nameof(keyId));
            }

            var keys = new Dictionary<uint, LogDataKey>(_keys);
            if (keys.Remove(keyId, out LogDataKey? key))
            {
                _keys = keys;
                key.Dispose();
            }
        }
    }

    /// <inheritdoc/>
    public bool HasKey(uint keyId) => _keys.ContainsKey(keyId);

    /// <inheritdoc/>
    public uint Encrypt(Span<byte> text, ReadOnlySpan<byte> associated)
    {
        LogDataKey key = _encrypting ?? throw new CryptographicException("the cipher has no current key");
        Span<byte> plain = text[..^Overhead];
        Span<byte> behind = text[plain.Length..];
        LogKeySession session = key.Next(out ulong number);
        session.Salt.CopyTo(behind);
        BinaryPrimitives.WriteUInt64LittleEndian(behind[SaltBytes..], number);
        Span<byte> nonce = stackalloc byte[NonceBytes];
        nonce.Clear();
        behind.Slice(SaltBytes, NumberBytes).CopyTo(nonce);
        AesGcm aes = session.Take();
        try
        {
            aes.Encrypt(nonce, plain, plain, behind[(SaltBytes + NumberBytes)..], associated);
        }
        finally
        {
            session.Return(aes);
        }

        return key.Id;
    }

    /// <inheritdoc/>
    public void Decrypt(uint keyId, Span<byte> text, ReadOnlySpan<byte> associated)
    {
        LogDataKey key = _keys.GetValueOrDefault(keyId) ?? throw new CryptographicException($"the cipher has no key {keyId}");
        if (text.Length < Overhead)
        {
            throw new CryptographicException("the data is too short to be encrypted");
        }

        Span<byte> encryptedText = text[..^Overhead];
        ReadOnlySpan<byte> behind = text[encryptedText.Length..];
        LogKeySession session = key.GetSession(behind[..SaltBytes]);
        Span<byte> nonce = stackalloc byte[NonceBytes];
        nonce.Clear();
        behind.Slice(SaltBytes, NumberBytes).CopyTo(nonce);
        AesGcm aes = session.Take();
        try
        {
            aes.Decrypt(nonce, encryptedText, behind[(SaltBytes + NumberBytes)..], encryptedText, associated);
        }
        finally
        {
            session.Return(aes);
        }
    }

    /// <summary>Deletes the keys from memory. Do not use the cipher after this call.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            foreach (LogDataKey key in _keys.Values)
            {
                key.Dispose();
            }

            _keys = [];
            _encrypting = null;
        }
    }
}
