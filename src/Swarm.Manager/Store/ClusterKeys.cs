// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Rpc;

namespace Swarm.Manager;

/// <summary>
/// Reads and writes the unlock key in the cluster object. As in SwarmKit, it is stored under the <c>swarm-manager</c> subsystem.
/// </summary>
internal static class ClusterKeys
{
    /// <summary>The subsystem name of the unlock key.</summary>
    public const string ManagerSubsystem = "swarm-manager";

    /// <summary>Checks whether the cluster spec enables manager autolock.</summary>
    /// <returns>True if autolock is enabled.</returns>
    public static bool IsLocked(Cluster cluster)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        return cluster.Spec?.EncryptionConfig?.AutoLockManagers ?? false;
    }

    /// <summary>Gets the cluster's unlock key.</summary>
    /// <returns>The key, or null if autolock is disabled.</returns>
    /// <exception cref="Core.SwarmException">
    /// <see cref="Core.SwarmErrorCode.InvalidArgument"/>: the stored key is not 32 bytes long.
    /// </exception>
    public static UnlockKey? Find(Cluster cluster) =>
        IsLocked(cluster) && cluster.UnlockKeys.FirstOrDefault(IsUnlockKey) is { Key.IsEmpty: false } key
            ? UnlockKey.FromBytes(key.Key.Span)
            : null;

    /// <summary>Converts an unlock key to its stored form.</summary>
    public static EncryptionKey ToMessage(UnlockKey key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return new EncryptionKey { Subsystem = ManagerSubsystem, Key = key.ToByteString() };
    }

    /// <summary>
    /// Computes a cluster's keys after a spec change. Enabling autolock or requesting rotation sets a new unlock key, and disabling
    /// autolock removes it. Other subsystems' keys are unaffected.
    /// </summary>
    /// <param name="stored">The cluster before the change.</param>
    /// <param name="isLocked">Whether autolock is enabled.</param>
    /// <param name="rotate">True to rotate the unlock key. As in SwarmKit, this is ignored if autolock is disabled.</param>
    /// <param name="fresh">A new key. Used only if the cluster needs one.</param>
    internal static IEnumerable<EncryptionKey> Change(Cluster stored, bool isLocked, bool rotate, UnlockKey fresh)
    {
        EncryptionKey? key = stored.UnlockKeys.FirstOrDefault(IsUnlockKey);
        IEnumerable<EncryptionKey> others = stored.UnlockKeys.Where(static k => !IsUnlockKey(k));
        return isLocked ? others.Append(key is null || rotate ? ToMessage(fresh) : key) : others;
    }

    private static bool IsUnlockKey(EncryptionKey key) => key.Subsystem == ManagerSubsystem;
}
