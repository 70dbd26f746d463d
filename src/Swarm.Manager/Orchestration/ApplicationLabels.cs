// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Manager.Internal;

/// <summary>The engine labels with which a node reports the versions of the services that its application declares.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ApplicationLabels
{
    /// <summary>
    /// The first part of the label. The name of the service follows. The value is the version. A task whose code is part of the host
    /// program has a placement constraint for this label.
    /// </summary>
    public const string ServicePrefix = "swarm.ext.v1.service.";

    /// <summary>The first part of this placement constraint. The name of the service, <c>==</c> and the version follow.</summary>
    public const string ConstraintPrefix = "engine.labels." + ServicePrefix;
}
