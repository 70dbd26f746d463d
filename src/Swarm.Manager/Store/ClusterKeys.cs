// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Rpc;

namespace Swarm.Manager;

/// <summary>
/// Reads and writes the unlock key in the cluster object. Like SwarmKit, the cluster stores it as the key of the subsystem
/// <c>swarm-manager</c>.
/// </summary>
internal static class ClusterKeys
{
    /// <summary>The subsystem name of the unlock key.</summary>
    public const string ManagerSubsystem = "swarm-manager";

    /// <summary>Checks whether the cluster spec requires locked managers.</summary>
    /// <returns>True if managers must be locked.</returns>
    public static bool IsLocked(Cluster cluster)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        return cluster.Spec?.EncryptionConfig?.AutoLockManagers ?? false;
    }

    /// <summary>Gets the unlock key of the cluster.</summary>
    /// <returns>The key. Null if managers are not locked.</returns>
    /// <exception cref="Core.SwarmException"><see cref="Core.SwarmErrorCode.InvalidArgument"/>: the length of the stored key is not 32
    /// bytes.</exception>
    public static UnlockKey? Find(Cluster cluster) =>
        IsLocked(cluster) && cluster.UnlockKeys.FirstOrDefault(IsUnlockKey) is { Key.IsEmpty: false } key
            ? UnlockKey.FromBytes(key.Key.Span)
            : null;

    /// <summary>Converts an unlock key to the form in the cluster object.</summary>
    public static EncryptionKey ToMessage(UnlockKey key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return new EncryptionKey { Subsystem = ManagerSubsystem, Key = key.ToByteString() };
    }

    /// <summary>
    /// Calculates the keys of a cluster after a change of its spec. If locking was enabled or a rotation was requested, the cluster gets a
    /// new unlock key. If locking was disabled, the unlock key is removed. Keys of other subsystems do not change.
    /// </summary>
    /// <param name="stored">The cluster before the change.</param>
    /// <param name="isLocked">True if managers must be locked.</param>
    /// <param name="rotate">True to replace the unlock key. Ignored if managers are not locked, as in SwarmKit.</param>
    /// <param name="fresh">A new key. Used only if the cluster needs one.</param>
    internal static IEnumerable<EncryptionKey> Change(Cluster stored, bool isLocked, bool rotate, UnlockKey fresh)
    {
        EncryptionKey? key = stored.UnlockKeys.FirstOrDefault(IsUnlockKey);
        IEnumerable<EncryptionKey> others = stored.UnlockKeys.Where(static k => !IsUnlockKey(k));
        return isLocked ? others.Append(key is null || rotate ? ToMessage(fresh) : key) : others;
    }

    private static bool IsUnlockKey(EncryptionKey key) => key.Subsystem == ManagerSubsystem;
}
