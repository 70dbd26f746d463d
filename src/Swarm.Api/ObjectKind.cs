// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Api;

/// <summary>The kinds of objects in the replicated state of a cluster. Each kind has its own table.</summary>
public enum ObjectKind
{
    /// <summary>A machine in the cluster.</summary>
    Node,

    /// <summary>An application's desired state: what to run, how to run it and how many replicas.</summary>
    Service,

    /// <summary>A unit of work that is assigned to one node and never moves.</summary>
    Task,

    /// <summary>A network for tasks.</summary>
    Network,

    /// <summary>The singleton object that holds the cluster's settings, root certificates and keys.</summary>
    Cluster,

    /// <summary>Confidential data for tasks.</summary>
    Secret,

    /// <summary>Non-confidential data for tasks.</summary>
    Config,

    /// <summary>An object whose kind is defined by an extension.</summary>
    Resource,

    /// <summary>The definition of a resource kind.</summary>
    Extension,

    /// <summary>A cluster volume provided by a CSI plugin.</summary>
    Volume,
}
