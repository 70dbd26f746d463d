// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Manager;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>
/// The encryption keys of a manager's log. While managers are locked, they also encrypt the private key of the node. Used only in the
/// node's mailbox, like all changes of the node's certificate. So a concurrent renewal cannot undo a change.
/// </summary>
/// <param name="context">The shared objects of the node.</param>
/// <param name="renewCertificate">Renews the certificate, because its private key was on disk without encryption.</param>
internal sealed class NodeKeys(NodeContext context, Action renewCertificate)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(10);
    private ManagerKeys? _keys;

    /// <summary>Opens the keys, or creates them. Does nothing if they are open.</summary>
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

    /// <summary>Closes the keys. The private key of the node is no longer encrypted when it is written.</summary>
    public void Close()
    {
        context.Dependencies.Identity.Protector = null;
        _keys?.Dispose();
        _keys = null;
    }

    /// <summary>
    /// Writes the private key of the node again after a change of the keys. If this fails, it tries again until the node stops.
    /// </summary>
    /// <param name="isNewlyLocked">True if the private key was on disk without encryption until now.</param>
    /// <param name="cancellationToken">Cancelled when the node stops. The next start then writes the private key.</param>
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
                HostingLog.NotSealed(context.Logger, GoDuration.Format(RetryDelay), e.Message);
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
    /// Deletes the keys and the log of the manager, because a worker must not keep any state of the cluster. Deletes the keys last: while
    /// they exist, the next start repeats this.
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
