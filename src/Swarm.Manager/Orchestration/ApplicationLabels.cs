// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Manager.Internal;

/// <summary>The engine labels that a node uses to report which service versions its application declares.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ApplicationLabels
{
    /// <summary>
    /// The label prefix, which is followed by the service name. The label's value is the version. Tasks whose code is part of the host
    /// application have a placement constraint on this label.
    /// </summary>
    public const string ServicePrefix = "swarm.ext.v1.service.";

    /// <summary>The placement constraint prefix, which is followed by the service name, <c>==</c> and the version.</summary>
    public const string ConstraintPrefix = "engine.labels." + ServicePrefix;
}
