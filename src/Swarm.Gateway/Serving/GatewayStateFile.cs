// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using Google.Protobuf;
using Microsoft.Extensions.Logging;
using Swarm.Core.Internal;
using Swarm.Gateway.Proxying;
using Swarm.Rpc.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Gateway.Serving;

/// <summary>
/// The state that a gateway needs to start without a leader. Its members are never mutated, so they can be compared by reference. Later
/// versions read it from JSON, so don't rename any properties, including nested ones.
/// </summary>
/// <param name="Certificates">A serialized <see cref="Api.Ext.HostChanges"/> containing all hosts.</param>
/// <param name="Routes">The published services, oldest first.</param>
/// <param name="ScaledToZero">The IDs of the services that can scale to zero, whose requests wait for a task to start.</param>
internal sealed record GatewayState(byte[] Certificates, SavedRoute[] Routes, string[] ScaledToZero);

/// <summary>
/// Persists gateway state, encrypted with AES-GCM using a key derived from the node's private key. The file is therefore as well protected
/// as that key, even on a locked manager, and is useless in another cluster. File errors never stop the gateway. This class is not
/// thread-safe.
/// </summary>
internal sealed class GatewayStateFile(GatewayStorage storage, ILogger logger)
{
    private const int KeySize = 32;
    private const int NonceSize = 12;
    private const int TagSize = 16;
    private const int HeaderSize = NonceSize + TagSize;

    private (GatewayState? State, ByteString Key)? _written;
    private bool _hasFailed;

    /// <summary>Reads the state, or returns null if the file is missing or unreadable.</summary>
    public GatewayState? Read(ByteString nodeKey)
    {
        try
        {
            return File.Exists(storage.Path) ? Decrypt(File.ReadAllBytes(storage.Path), nodeKey) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or JsonException)
        {
            string reason = e is CryptographicException ? "it is corrupt or was encrypted with a previous node key" : e.Message;
            GatewayLog.StateNotRead(logger, storage.Path, reason);
            return null;
        }
    }

    /// <summary>Writes the state if it or the node key has changed. Passing null deletes the file.</summary>
    public void Write(GatewayState? state)
    {
        if (storage.GetNodeKey() is not { } key || _written == (state, key))
        {
            return;
        }

        try
        {
            if (state is null)
            {
                File.Delete(storage.Path);
            }
            else
            {
                SafeFile.WriteNew(storage.Path, Encrypt(JsonSerializer.SerializeToUtf8Bytes(state, GatewayJson.Default.GatewayState), key));
                SafeFile.ReplaceWithNew(storage.Path);
            }

            PrivateFiles.SyncDirectory(Path.GetDirectoryName(storage.Path)!);
            _written = (state, key);
            _hasFailed = false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (!_hasFailed)
            {
                GatewayLog.StateNotSaved(logger, storage.Path, e.Message);
            }

            _hasFailed = true;
        }
    }

    internal static byte[] Encrypt(ReadOnlySpan<byte> json, ByteString nodeKey)
    {
        byte[] file = new byte[HeaderSize + json.Length];
        RandomNumberGenerator.Fill(file.AsSpan(0, NonceSize));
        using AesGcm cipher = CreateCipher(nodeKey);
        cipher.Encrypt(file.AsSpan(0, NonceSize), json, file.AsSpan(HeaderSize), file.AsSpan(NonceSize, TagSize));
        return file;
    }

    private static GatewayState? Decrypt(ReadOnlySpan<byte> file, ByteString nodeKey)
    {
        if (file.Length < HeaderSize)
        {
            throw new CryptographicException();
        }

        byte[] json = new byte[file.Length - HeaderSize];
        using AesGcm cipher = CreateCipher(nodeKey);
        cipher.Decrypt(file[..NonceSize], file[HeaderSize..], file[NonceSize..HeaderSize], json);
        return JsonSerializer.Deserialize(json, GatewayJson.Default.GatewayState);
    }

    private static AesGcm CreateCipher(ByteString nodeKey) =>
        new(HKDF.DeriveKey(HashAlgorithmName.SHA256, nodeKey.ToByteArray(), KeySize, info: [.. "swarm gateway state"u8]), TagSize);
}

[JsonSourceGenerationOptions(RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(GatewayState))]
internal sealed partial class GatewayJson : JsonSerializerContext;
