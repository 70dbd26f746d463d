// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.EngineApi.Json;
using Swarm.Store;

namespace Swarm.EngineApi.Events;

/// <summary>Converts store changes into Docker events.</summary>
internal static class EventMapping
{
    public static readonly ObjectKind[] Kinds =
    [
        ObjectKind.Node,
        ObjectKind.Service,
        ObjectKind.Network,
        ObjectKind.Secret,
        ObjectKind.Config,
    ];

    private const long NanosecondsPerSecond = 1_000_000_000;

    /// <summary>Creates the event for a change to an object whose kind is in <see cref="Kinds"/>.</summary>
    /// <param name="now">The current time in Unix nanoseconds, used for removals, which have no stored timestamp.</param>
    public static DockerEvent Describe(StoreChange change, long now)
    {
        IStoreObject o = change.Subject;

        // Unlike in Docker's listings, a node's spec name takes precedence over its hostname.
        string name = o.Name.Length > 0 ? o.Name : ObjectNaming.GetName(o);
        var attributes = new Dictionary<string, string>(StringComparer.Ordinal) { ["name"] = name };
        if (change.Old is Node oldNode && change.New is Node node)
        {
            AddDifferences(attributes, oldNode, node);
        }
        else if (change.Old is Service oldService && change.New is Service service)
        {
            AddDifferences(attributes, oldService, service);
        }

        (string action, long time) = change.Action switch
        {
            ChangeAction.Create => ("create", UnixTime.FromTimestamp(o.Meta?.CreatedAt)),
            ChangeAction.Remove => ("remove", now),
            _ => ("update", UnixTime.FromTimestamp(o.Meta?.UpdatedAt)),
        };
        return new DockerEvent
        {
            Type = EnumText.Write(o.Kind),
            Action = action,
            Actor = new DockerEventActor { Id = o.Id, Attributes = attributes },
            Scope = "swarm",
            Time = time / NanosecondsPerSecond,
            TimeNano = time,
        };
    }

    private static void AddDifferences(Dictionary<string, string> attributes, Node old, Node node)
    {
        Add(attributes, "availability", GetAvailability(old), GetAvailability(node));
        Add(attributes, "role", EnumText.Write(old.Role), EnumText.Write(node.Role));
        Add(attributes, "state", GetState(old), GetState(node));
    }

    private static void AddDifferences(Dictionary<string, string> attributes, Service old, Service service)
    {
        if (old.Spec?.Task?.Container is { } oldContainer && service.Spec?.Task?.Container is { } container)
        {
            Add(attributes, "image", oldContainer.Image, container.Image);
        }

        if (old.Spec?.Replicated is { } oldReplicated && service.Spec?.Replicated is { } replicated)
        {
            Add(
                attributes,
                "replicas",
                oldReplicated.Replicas.ToString(CultureInfo.InvariantCulture),
                replicated.Replicas.ToString(CultureInfo.InvariantCulture)
            );
        }

        if (old.UpdateStatus is not null && service.UpdateStatus is not null)
        {
            Add(attributes, "updatestate", GetState(old.UpdateStatus), GetState(service.UpdateStatus));
        }
        else if (service.UpdateStatus is not null)
        {
            attributes["updatestate.new"] = GetState(service.UpdateStatus);
        }
    }

    private static void Add(Dictionary<string, string> attributes, string name, string old, string value)
    {
        if (old != value)
        {
            attributes[name + ".old"] = old;
            attributes[name + ".new"] = value;
        }
    }

    private static string GetAvailability(Node node) => EnumText.Write(node.Spec?.Availability ?? NodeSpec.Types.Availability.Active);

    private static string GetState(Node node) => EnumText.Write(node.Status?.State ?? NodeStatus.Types.State.Unknown);

    // For example, rollback_started.
    private static string GetState(UpdateStatus status) =>
        EnumText.Write(status.State).Replace("rollback", "rollback_", StringComparison.Ordinal);
}
