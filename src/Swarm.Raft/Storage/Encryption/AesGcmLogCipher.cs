// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.ComponentModel;
using System.Security.Cryptography;

namespace Swarm.Raft.Storage;

/// <summary>
/// Encrypts a log with AES-256-GCM (NIST SP 800-38D). It encrypts with the current data key and can decrypt with any added key. This class
/// is thread-safe and does not allocate after a key's first use.
/// <para>To prevent nonce reuse, data keys never encrypt directly. Each run derives a session key from the data key and a random 16-byte
/// salt (HKDF with SHA-256, RFC 5869), and uses a counter starting at 1 as the nonce. Both salt and counter are stored with each
/// ciphertext. The probability of a salt collision in 2^20 runs is below 2^-88. A new salt is generated after 2^32 encryptions, the limit
/// in SP 800-38D §8.3. Random 96-bit nonces would be simpler, but would apply that limit to the data key itself, and a busy log reaches it
/// in under a day.</para>
/// <para>Restoring a virtual machine from a memory image does reuse counter values, so rotate the data key afterward.</para>
/// </summary>
public sealed class AesGcmLogCipher : ILogCipher, IDisposable
{
    /// <summary>The size of a data key: 32 bytes.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int KeyBytes = 32;

    internal const int SaltBytes = 16;
    internal const int TagBytes = 16;
    private const int NumberBytes = 8;
    private const int NonceBytes = 12;
    private readonly Lock _lock = new();
    private readonly Action<Span<byte>> _random;
    private readonly ulong _maxEncryptions;

    // These fields are replaced, never modified, so readers need no lock.
    private volatile Dictionary<uint, LogDataKey> _keys = [];
    private volatile LogDataKey? _encrypting;

    /// <summary>
    /// Creates a cipher with no keys. Call <see cref="Add"/> for each key, then <see cref="Use"/> to select the current one.
    /// </summary>
    public AesGcmLogCipher()
        : this(null, LogDataKey.MaxEncryptions) { }

    /// <summary>Creates a cipher with no keys and a custom salt generator.</summary>
    /// <param name="random">The salt generator, or null to use the system's random number generator.</param>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public AesGcmLogCipher(Action<Span<byte>>? random)
        : this(random, LogDataKey.MaxEncryptions) { }

    /// <summary>Creates a cipher that encrypts with the given key.</summary>
    /// <param name="keyId">The nonzero key id.</param>
    /// <param name="key">The key: <see cref="KeyBytes"/> random bytes.</param>
    /// <exception cref="ArgumentException">The id is 0, or the key has the wrong length.</exception>
    public AesGcmLogCipher(uint keyId, ReadOnlySpan<byte> key)
        : this()
    {
        Add(keyId, key);
        Use(keyId);
    }

    internal AesGcmLogCipher(Action<Span<byte>>? random, ulong maxEncryptions)
    {
#pragma warning disable RS0030 // Salts must be unpredictable. Tests pass a seeded generator.
        _random = random ?? RandomNumberGenerator.Fill;
#pragma warning restore RS0030
        _maxEncryptions = maxEncryptions;
    }

    /// <summary>Gets the combined size of the salt, counter and tag, which is 40 bytes.</summary>
    public int Overhead => SaltBytes + NumberBytes + TagBytes;

    /// <summary>Gets the id of the key that encrypts new data, or 0 if there is none.</summary>
    internal uint CurrentKeyId => _encrypting?.Id ?? 0;

    /// <summary>Adds a key for decryption. Has no effect if the cipher already has this key.</summary>
    /// <param name="keyId">The nonzero key id.</param>
    /// <param name="key">The key's <see cref="KeyBytes"/> random bytes, which are copied.</param>
    /// <exception cref="ArgumentException">The id is 0 or belongs to another key, or the key has the wrong length.</exception>
    public void Add(uint keyId, ReadOnlySpan<byte> key)
    {
        ArgumentOutOfRangeException.ThrowIfZero(keyId);
        if (key.Length != KeyBytes)
        {
            throw new ArgumentException($"The key must be {KeyBytes} bytes long, but is {key.Length} bytes.", nameof(key));
        }

        lock (_lock)
        {
            if (_keys.TryGetValue(keyId, out LogDataKey? known))
            {
                if (!known.HasMaterial(key))
                {
                    throw new ArgumentException($"Another key already has the ID {keyId}.", nameof(keyId));
                }

                return;
            }

            _keys = new Dictionary<uint, LogDataKey>(_keys) { [keyId] = new LogDataKey(keyId, key, _random, _maxEncryptions) };
        }
    }

    /// <summary>Selects the key used to encrypt new data.</summary>
    /// <param name="keyId">The id of a previously added key.</param>
    /// <exception cref="ArgumentException">The key has not been added.</exception>
    public void Use(uint keyId)
    {
        lock (_lock)
        {
            _encrypting = _keys.GetValueOrDefault(keyId)
                ?? throw new ArgumentException($"The cipher has no key {keyId}. Add the key first.", nameof(keyId));
        }
    }

    /// <summary>Removes a key, if present. Data encrypted with it can no longer be decrypted.</summary>
    /// <param name="keyId">The id of the key. It must not be the current key.</param>
    /// <exception cref="ArgumentException">The key is the current key.</exception>
    public void Remove(uint keyId)
    {
        lock (_lock)
        {
            if (_encrypting?.Id == keyId)
            {
                throw new ArgumentException($"Key {keyId} is the current key. Call Use with another key first.", nameof(keyId));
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
            throw new CryptographicException("the data is too short to be valid ciphertext");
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

    /// <summary>Releases all keys. Do not use the cipher after this call.</summary>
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
