// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>A node attribute referenced by a constraint or preference. The key is parsed once and evaluated against many nodes.</summary>
internal readonly record struct NodeAttribute
{
    private const string NodeLabels = "node.labels.";
    private const string EngineLabels = "engine.labels.";

    private readonly string _label;

    public NodeAttribute(string key)
    {
        _label = "";
        if (Has(key, NodeLabels) || Has(key, EngineLabels))
        {
            Kind = Has(key, NodeLabels) ? Source.NodeLabel : Source.EngineLabel;
            _label = key[(key.IndexOf(".labels.", StringComparison.OrdinalIgnoreCase) + ".labels.".Length)..];
            return;
        }

        Kind = key.ToUpperInvariant() switch
        {
            "NODE.ID" => Source.Id,
            "NODE.HOSTNAME" => Source.Hostname,
            "NODE.IP" => Source.Address,
            "NODE.ROLE" => Source.Role,
            "NODE.PLATFORM.OS" => Source.Os,
            "NODE.PLATFORM.ARCH" => Source.Architecture,
            _ => Source.Unknown,
        };
    }

    /// <summary>Specifies where an attribute's value comes from.</summary>
    public enum Source
    {
        /// <summary>The key is not recognized.</summary>
        Unknown,

        Id,

        /// <summary>The host name, if confirmed as belonging to this node.</summary>
        Hostname,

        Address,

        /// <summary>The observed role.</summary>
        Role,

        /// <summary>The operating system.</summary>
        Os,

        /// <summary>The CPU architecture.</summary>
        Architecture,

        /// <summary>A label set by an operator.</summary>
        NodeLabel,

        /// <summary>A label reported by the engine.</summary>
        EngineLabel,
    }

    /// <summary>Gets the source of the attribute's value.</summary>
    public Source Kind { get; }

    public bool IsLabel => Kind is Source.NodeLabel or Source.EngineLabel;

    /// <summary>Gets the value, an empty string if the node lacks the attribute, or null if the key is not recognized.</summary>
    public string? Of(Node node) =>
        Kind switch
        {
            Source.Id => node.Id,
            Source.Hostname => node.GetConfirmedHostname(),
            Source.Address => node.Status?.Addr ?? "",
            Source.Role => node.Role == NodeRole.Manager ? "manager" : "worker",
            Source.Os => node.Description?.Platform?.Os ?? "",
            Source.Architecture => node.Description?.Platform?.Architecture ?? "",
            Source.NodeLabel => Label(node.Spec?.Annotations?.Labels),
            Source.EngineLabel when _label == ReservedNodes.Label => ReservedNodes.Of(node),
            Source.EngineLabel => Label(node.Description?.Engine?.Labels),
            _ => null,
        };

    /// <summary>Gets whether the node has reported this attribute, in which case an empty value means it is really absent.</summary>
    public bool IsKnown(Node node) =>
        Kind switch
        {
            Source.Hostname => node.Description?.Hostname is { Length: > 0 }, // The name may belong to another node.
            Source.Address or Source.Os or Source.Architecture => Of(node) is { Length: > 0 },
            Source.EngineLabel => Of(node) is { Length: > 0 } || node.Description.IsComplete(),
            _ => true,
        };

    private static bool Has(string key, string prefix) =>
        key.Length > prefix.Length && key.StartsWith(prefix, StringComparison.OrdinalIgnoreCase);

    private string Label(MapField<string, string>? labels) =>
        labels is not null && labels.TryGetValue(_label, out string? value) ? value : "";
}
