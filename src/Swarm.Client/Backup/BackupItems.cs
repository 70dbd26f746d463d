// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Describes the volumes and workspaces of a backup.</summary>
internal static class BackupItems
{
    private const string SandboxKind = "swarm.ext.v1.sandbox";

    /// <summary>Names what each of an item's snapshots is of, in their order in the file.</summary>
    public static IEnumerable<string> GetSubjects(BackupItem item) =>
        item.SandboxId.Length > 0
            ? [DescribeWorkspace(item.SandboxId)]
            : item.Volumes.Select(volume => UntrustedText.Sanitize($"volume {volume.Name} from {item.Hostname}"));

    /// <summary>Names the files that some objects have, which a backup without data leaves out.</summary>
    public static IEnumerable<string> FindFiles(StoreSnapshot objects)
    {
        foreach (Resource resource in objects.Resources)
        {
            if (DataLocationRecords.Read(resource) is { } location && DataLocationRecords.IsStandalone(location))
            {
                yield return UntrustedText.Sanitize($"volume {location.Volume}");
            }
            else if (resource.Kind == SandboxKind && ManagerRecords.ReadPayload<SandboxRecord>(resource)?.Info is { } workspace)
            {
                yield return DescribeWorkspace(workspace.Id);
            }
        }

        foreach (Service service in objects.Services)
        {
            foreach (string source in LocalVolumes.GetSources(service.Spec?.Task))
            {
                yield return UntrustedText.Sanitize($"volume {source} of service {service.Spec!.Annotations?.Name}");
            }
        }
    }

    /// <summary>Creates an error that no retry of the whole backup or restore will follow.</summary>
    public static SwarmException Fail(string message, SwarmException cause) =>
        new(CallRetry.IsUnavailable(cause) ? SwarmErrorCode.Aborted : cause.Code, message, cause);

    private static string DescribeWorkspace(string id) => $"workspace '{UntrustedText.Sanitize(id)}'";
}
