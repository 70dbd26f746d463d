// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Builds the <c>inspect</c> output for a task spec. The caller adds the heading.</summary>
internal static class WorkFields
{
    /// <summary>Adds the fields of a task spec.</summary>
    /// <param name="fields">The field list to add to.</param>
    /// <param name="spec">The task spec, or null to add nothing.</param>
    /// <param name="references">The names of the secrets, configs and volumes that a process references, keyed by ID.</param>
    /// <param name="indent">The indentation for field names.</param>
    public static void Add(FieldList fields, TaskSpec? spec, IReadOnlyDictionary<string, string> references, string indent)
    {
        if (spec?.Container is { } container)
        {
            Container(fields, container, indent);
        }
        else if (spec.GetProcess() is { } process)
        {
            Process(fields, process, indent);
            References(fields, spec, references, indent + " ");
        }
        else if (spec?.Generic is { } generic)
        {
            fields.Add(indent + "Runtime", generic.Kind);
            References(fields, spec, references, indent);
        }

        Resources(fields, "Reservations", spec?.Resources?.Reservations, indent);
        Resources(fields, "Limits", spec?.Resources?.Limits, indent);
        if (spec?.Resources is { } resources)
        {
            fields.AddIfSet(
                indent + "Swap",
                resources.SwapBytes switch
                {
                    null => "",
                    -1 => "unlimited",
                    { } bytes => Human.Bytes(bytes),
                }
            );
            fields.AddIfSet(indent + "Swappiness", resources.MemorySwappiness?.ToString(CultureInfo.InvariantCulture));
        }

        if (spec?.Placement is { } placement)
        {
            fields.AddIfSet(indent + "Constraints", List(placement.Constraints));
            fields.AddIfSet(indent + "Preferences", List(placement.Preferences.Select(static p => $"spread={p.Spread?.SpreadDescriptor}")));
            fields.AddIfSet(indent + "Max Replicas Per Node", Number((long)placement.MaxReplicas));
        }

        PolicyFields.Add(fields, spec?.Restart, indent);
        if (spec?.LogDriver is { } driver)
        {
            fields.Add(indent + "Log Driver", GetName(driver));
            fields.AddLabels(indent + " Options", indent + "  ", driver.Options);
        }
    }

    /// <summary>Gets a log driver's display name. An unnamed driver only sets options for the engine's default driver.</summary>
    public static string GetName(Driver logDriver) => logDriver.Name.Length > 0 ? logDriver.Name : "Docker Engine default";

    private static void Container(FieldList fields, ContainerSpec container, string indent)
    {
        string inner = indent + " ";
        fields.AddHeading(indent + "Container");
        fields.Add(inner + "Image", container.Image);
        fields.AddIfSet(inner + "Command", Quoted(container.Command));
        fields.AddIfSet(inner + "Args", List(container.Args));
        fields.AddIfSet(inner + "Env", List(container.Env));
        fields.AddIfSet(inner + "Hostname", container.Hostname);
        fields.AddIfSet(inner + "Mounts", List(container.Mounts.Select(static m => $"{Wire.Name(m.Type)} {m.Source}:{m.Target}")));
        fields.AddIfSet(inner + "Secrets", List(container.Secrets.Select(static s => File(s.SecretName, s.File))));
        fields.AddIfSet(inner + "Configs", List(container.Configs.Select(static c => File(c.ConfigName, c.File))));
        fields.AddIfSet(inner + "CapAdd", List(container.CapabilityAdd));
        fields.AddIfSet(inner + "CapDrop", List(container.CapabilityDrop));
        fields.AddIfSet(
            inner + "Ulimits",
            List(container.Ulimits.Select(static u => string.Create(CultureInfo.InvariantCulture, $"{u.Name}={u.Soft}:{u.Hard}")))
        );
        PolicyFields.Add(fields, container.Healthcheck, inner);
        Security(fields, container, inner);
        Names(fields, container, inner);
    }

    private static void Security(FieldList fields, ContainerSpec container, string indent)
    {
        fields.AddIfSet(indent + "Dir", container.Dir);
        fields.AddIfSet(indent + "User", container.User);
        fields.AddIfSet(indent + "Groups", List(container.Groups));
        fields.AddIfSet(indent + "Security", List(SpecParser.FormatSecurityOptions(container)));
        fields.AddIfSet(indent + "Read Only", container.ReadOnly ? "yes" : "");
        fields.AddIfSet(indent + "Max Processes", Number(container.PidsLimit));
        fields.AddIfSet(indent + "OOM Score", Number(container.OomScoreAdj));
        fields.AddLabels(indent + "Sysctls", indent + " ", container.Sysctls);
        fields.AddIfSet(indent + "Stop Signal", container.StopSignal);
        fields.AddIfSet(
            indent + "Stop Grace",
            container.StopGracePeriod is { } grace ? GoDuration.Format(grace.OrDefault(TimeSpan.Zero)) : ""
        );
    }

    private static void Names(FieldList fields, ContainerSpec container, string indent)
    {
        fields.AddIfSet(indent + "Hosts", List(container.Hosts.Select(static h => $"\"{h}\"")));
        fields.AddIfSet(indent + "DNS", List(container.DnsConfig?.Nameservers ?? Enumerable.Empty<string>()));
        fields.AddIfSet(indent + "DNS Search", List(container.DnsConfig?.Search ?? Enumerable.Empty<string>()));
        fields.AddIfSet(indent + "DNS Options", List(container.DnsConfig?.Options ?? Enumerable.Empty<string>()));
        fields.AddLabels(indent + "Container Labels", indent + " ", container.Labels);
    }

    // Formats the reference in --secret syntax, showing the owner and mode only if they differ from the defaults.
    private static string File(string name, FileTarget? file)
    {
        bool isDefault = file is null or { Uid: "0", Gid: "0", Mode: SwarmDefaults.SecretFileMode };
        return isDefault
            ? $"{name}:{file?.Name}"
            : $"source={name},target={file!.Name},uid={file.Uid},gid={file.Gid},mode=0{Convert.ToString(file.Mode & 0x1FF, 8)}";
    }

    private static string Number(long number) => number == 0 ? "" : number.ToString(CultureInfo.InvariantCulture);

    private static void Process(FieldList fields, ProcessSpec process, string indent)
    {
        string inner = indent + " ";
        fields.AddHeading(indent + "Process");
        fields.Add(inner + "Command", Quoted([process.Command]));
        fields.AddIfSet(inner + "Args", List(process.Args));
        fields.AddIfSet(inner + "Env", List(process.Env));
        fields.AddIfSet(inner + "Dir", process.Dir);
        fields.AddIfSet(inner + "User", process.User);
        fields.AddIfSet(inner + "Stop Signal", process.StopSignal);
        fields.AddIfSet(
            inner + "Stop Grace",
            process.StopGracePeriod is { } grace ? GoDuration.Format(grace.OrDefault(TimeSpan.Zero)) : ""
        );
        fields.AddIfSet(inner + "Running", process.RunningWhenListening ? "when listening" : "");
    }

    private static void References(FieldList fields, TaskSpec? spec, IReadOnlyDictionary<string, string> names, string indent)
    {
        fields.AddIfSet(indent + "Secrets", NamesOf(ResourceType.Secret));
        fields.AddIfSet(indent + "Configs", NamesOf(ResourceType.Config));
        fields.AddIfSet(indent + "Volumes", NamesOf(ResourceType.Volume));

        string NamesOf(ResourceType type) =>
            List(
                (spec?.ResourceReferences ?? [])
                    .Where(r => r.ResourceType == type)
                    .Select(r => names.GetValueOrDefault(r.ResourceId, r.ResourceId))
            );
    }

    private static void Resources(FieldList fields, string name, Resources? resources, string indent)
    {
        if (resources is null || (resources.NanoCpus == 0 && resources.MemoryBytes == 0 && resources.Generic.Count == 0))
        {
            return;
        }

        fields.AddHeading(indent + name);
        fields.AddIfSet(indent + " CPU", resources.NanoCpus == 0 ? "" : Human.Cpus(resources.NanoCpus));
        fields.AddIfSet(indent + " Memory", resources.MemoryBytes == 0 ? "" : Human.Bytes(resources.MemoryBytes));
        fields.AddIfSet(
            indent + " Generic",
            List(
                resources.Generic.Select(static g =>
                    g.NamedResourceSpec is { } named
                        ? $"{named.Kind}={named.Value}"
                        : $"{g.DiscreteResourceSpec?.Kind}={(g.DiscreteResourceSpec?.Value ?? 0).ToString(CultureInfo.InvariantCulture)}"
                )
            )
        );
    }

    private static string List(IEnumerable<string> values)
    {
        string text = string.Join(' ', values);
        return text.Length == 0 ? "" : "[" + text + "]";
    }

    private static string Quoted(IEnumerable<string> values)
    {
        string text = string.Join(' ', values)
            .Replace("\\", "\\\\", StringComparison.Ordinal)
            .Replace("\"", "\\\"", StringComparison.Ordinal);
        return text.Length == 0 ? "" : $"\"{text}\"";
    }
}
