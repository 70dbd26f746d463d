// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>
/// Stores a node's certificates with a backup copy. The primary directory wins if intact, because tools may modify it. Loading repairs
/// whichever directory is corrupt or stale. Throws the same exceptions as <see cref="CertificateDirectory"/>. Not thread-safe.
/// </summary>
internal sealed class MirroredCertificates(string path, string copyPath, CertificateIssuer issuer, ILogger logger)
{
    private readonly CertificateDirectory _first = new(path, issuer);
    private readonly CertificateDirectory _copy = new(copyPath, issuer);

    public IKeyProtector? Protector
    {
        get => _first.Protector;
        set => _first.Protector = _copy.Protector = value;
    }

    public NodeCredentials? Load(JoinToken? expected)
    {
        NodeCredentials? copy = TryRead(() => _copy.Load(expected));
        NodeCredentials? first = copy is null ? _first.Load(expected) : TryRead(() => _first.Load(expected));
        if (first is not null && IsSame(first.Pair, copy?.Pair) && first.RootPem == copy?.RootPem)
        {
            return first;
        }

        if (copy is not null && (first is null || (!IsTrusted(first) && IsTrusted(copy))))
        {
            _first.Save(copy);
            HostingLog.RestoredFromCopy(logger, path);
            return copy;
        }

        if (first is not null)
        {
            _copy.Save(first);
        }

        return first;
    }

    public void Save(NodeCredentials credentials)
    {
        _first.Save(credentials);
        _copy.Save(credentials);
    }

    public CertificateKeyPair? LoadRoot()
    {
        CertificateKeyPair? copy = TryRead(_copy.LoadRoot);
        CertificateKeyPair? first = copy is null ? _first.LoadRoot() : TryRead(_first.LoadRoot);
        if (first is null && copy is not null)
        {
            _first.SaveRoot(copy);
            HostingLog.RestoredFromCopy(logger, path);
        }
        else if (first is not null && !IsSame(first, copy))
        {
            _copy.SaveRoot(first);
        }

        return first ?? copy;
    }

    public void SaveRoot(CertificateKeyPair root)
    {
        _first.SaveRoot(root);
        _copy.SaveRoot(root);
    }

    public void Reprotect()
    {
        _ = Load(null);
        _ = LoadRoot();
        _first.Reprotect();
        _copy.Reprotect();
    }

    // Delete the backup first, or the key could be restored from it after a crash.
    public void RemoveRootKey()
    {
        _copy.RemoveRootKey();
        _first.RemoveRootKey();
    }

    public void Clear()
    {
        _copy.Clear();
        _first.Clear();
    }

    // Loading already rejects provably bad signatures. A flipped bit in the issuer's key ID looks like a certificate from another root
    // instead, which only matters if the copy is trusted. Expiration is not corruption, so the current time is ignored.
    private bool IsTrusted(NodeCredentials credentials)
    {
        try
        {
            issuer.Verify(credentials.Pair.CertificatePem, credentials.RootPem, credentials.NotBefore);
            issuer.Verify(credentials.Pair.CertificatePem, credentials.RootPem, credentials.NotAfter);
            return true;
        }
        catch (SwarmException)
        {
            return false;
        }
    }

    private static bool IsSame(CertificateKeyPair first, CertificateKeyPair? copy) =>
        first.CertificatePem == copy?.CertificatePem && first.KeyPem == copy.KeyPem;

    private static T? TryRead<T>(Func<T?> read)
        where T : class
    {
        try
        {
            return read();
        }
        catch (SwarmException)
        {
            return null;
        }
    }
}
