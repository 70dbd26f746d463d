// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Client;

namespace Swarm.Samples.Swarmctl;

/// <summary>Describes the local volumes that have one name, for <c>inspect</c> and <c>ls</c>.</summary>
internal static class LocalVolumeFields
{
    public static FieldList Of(LocalVolume[] copies, Names names, DateTimeOffset now)
    {
        var fields = new FieldList();
        fields.Add("Name", copies[0].Name);
        fields.Add("Driver", "local");
        foreach (LocalVolume copy in copies)
        {
            fields.Add("Node", DescribeNode(copy));
            fields.Add(" Used by", DescribeUsers([copy], int.MaxValue));
            fields.AddIfSet(" Slots", string.Join(", ", copy.Slots));
            fields.Add(" Protection", copy.Protection.ToString().ToUpperInvariant());
            fields.AddIfSet(" Reason", copy.ProtectionMessage);
            fields.Add(" Last copy", copy.IsLastCopy ? "yes" : "no");
            fields.Add(" Snapshot", $"{copy.Snapshot?.Id} {DescribeSnapshot([copy], names, now)}".TrimStart());
        }

        return fields;
    }

    public static string DescribeNode(LocalVolume copy)
    {
        string state = copy.IsNodeRemoved ? "REMOVED" : "DOWN";
        return copy.IsNodeLost ? $"{copy.Node} {state}" : copy.Node;
    }

    public static string DescribeUsers(LocalVolume[] copies, int max)
    {
        VolumeUser[] users = [.. copies.SelectMany(static copy => copy.Users).Distinct()];
        string more = users.Length > max ? $" and {users.Length - max} more" : "";
        return users.Length == 0 ? "-" : string.Join(", ", users.Take(max)) + more;
    }

    public static string DescribeSnapshot(LocalVolume[] copies, Names names, DateTimeOffset now)
    {
        if (Array.Find(copies, static copy => copy.Snapshot is not null) is not { Snapshot: { } snapshot } saved)
        {
            return copies.Length == 0 ? "-" : "none";
        }

        string holders = string.Join(", ", snapshot.NodeIds.Select(names.Node));
        return $"{Human.Ago(snapshot.CreatedAt.ToTimestamp(), now)} on {holders}{(saved.IsSnapshotCurrent ? " (current)" : "")}";
    }
}
