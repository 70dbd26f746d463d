// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Manager;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>
/// Manages the keys that encrypt a manager's log and, while managers are locked, the node's private key. Use only on the node's mailbox,
/// which also runs certificate changes, so that a concurrent renewal cannot undo an update.
/// </summary>
/// <param name="context">The node context.</param>
/// <param name="renewCertificate">Renews the certificate to replace a private key that was stored unencrypted.</param>
internal sealed class NodeKeys(NodeContext context, Action renewCertificate)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(10);
    private ManagerKeys? _keys;

    /// <summary>Opens or creates the keys, unless they are already open.</summary>
    /// <exception cref="SwarmException">
    /// The manager is locked and the unlock key is missing or wrong, or the keys cannot be read.
    /// </exception>
    public ManagerKeys Open()
    {
        if (_keys is null)
        {
            UnlockKey? unlock = context.UnlockKey.Length > 0 ? UnlockKey.Parse(context.UnlockKey) : null;
            _keys = context.Dependencies.ManagerState.OpenKeys(unlock);
            context.Dependencies.Identity.Protector = _keys.Protector;
        }

        return _keys;
    }

    /// <summary>Closes the keys. Later writes of the node's private key are unencrypted.</summary>
    public void Close()
    {
        context.Dependencies.Identity.Protector = null;
        _keys?.Dispose();
        _keys = null;
    }

    /// <summary>Rewrites the node's private key after the encryption keys change, retrying on failure until the node stops.</summary>
    /// <param name="isNewlyLocked">True if the private key was previously stored unencrypted.</param>
    /// <param name="cancellationToken">Canceled when the node stops, in which case the key is rewritten on the next start.</param>
    public void Reprotect(bool isNewlyLocked, CancellationToken cancellationToken) =>
        context.Mailbox.Observe(ReprotectAsync(isNewlyLocked, cancellationToken));

    private async Task ReprotectAsync(bool isNewlyLocked, CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested && _keys is not null)
        {
            try
            {
                context.Dependencies.Identity.Reprotect();
                if (isNewlyLocked)
                {
                    renewCertificate();
                }

                return;
            }
            catch (Exception e)
            {
                HostingLog.KeysNotEncrypted(context.Logger, GoDuration.Describe(RetryDelay), e.Message);
            }

            try
            {
                await Task.Delay(RetryDelay, context.Time, cancellationToken);
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    /// <summary>
    /// Deletes the manager's log and keys, because a worker must not retain cluster state. The keys go last, so that an interrupted
    /// deletion is retried on the next start.
    /// </summary>
    public void DeleteManagerData()
    {
        if (_keys is { } keys)
        {
            keys.SetUnlockKey(null, ulong.MaxValue);
            context.Dependencies.Identity.Reprotect();
        }

        context.Dependencies.Identity.RemoveRootKey();
        context.Dependencies.ManagerState.Remove();
        Close();
    }
}
