// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Api.Objects;

// IStoreObject is implemented explicitly because some messages have fields with the same names as its members.

public sealed partial class Node : IStoreObject
{
    ObjectKind IStoreObject.Kind => ObjectKind.Node;

    string IStoreObject.Name => Spec?.Annotations?.Name ?? "";

    IStoreObject IStoreObject.WithMeta(Meta? meta) => WithMeta(meta);
}

public sealed partial class Service : IStoreObject
{
    ObjectKind IStoreObject.Kind => ObjectKind.Service;

    string IStoreObject.Name => Spec?.Annotations?.Name ?? "";

    IStoreObject IStoreObject.WithMeta(Meta? meta) => WithMeta(meta);
}

public sealed partial class ClusterTask : IStoreObject
{
    ObjectKind IStoreObject.Kind => ObjectKind.Task;

    string IStoreObject.Name => "";

    IStoreObject IStoreObject.WithMeta(Meta? meta) => WithMeta(meta);
}

public sealed partial class Network : IStoreObject
{
    ObjectKind IStoreObject.Kind => ObjectKind.Network;

    string IStoreObject.Name => Spec?.Annotations?.Name ?? "";

    IStoreObject IStoreObject.WithMeta(Meta? meta) => WithMeta(meta);
}

public sealed partial class Cluster : IStoreObject
{
    ObjectKind IStoreObject.Kind => ObjectKind.Cluster;

    string IStoreObject.Name => Spec?.Annotations?.Name ?? "";

    IStoreObject IStoreObject.WithMeta(Meta? meta) => WithMeta(meta);
}

public sealed partial class Secret : IStoreObject
{
    ObjectKind IStoreObject.Kind => ObjectKind.Secret;

    string IStoreObject.Name => Spec?.Annotations?.Name ?? "";

    IStoreObject IStoreObject.WithMeta(Meta? meta) => WithMeta(meta);
}

public sealed partial class Config : IStoreObject
{
    ObjectKind IStoreObject.Kind => ObjectKind.Config;

    string IStoreObject.Name => Spec?.Annotations?.Name ?? "";

    IStoreObject IStoreObject.WithMeta(Meta? meta) => WithMeta(meta);
}

public sealed partial class Resource : IStoreObject
{
    ObjectKind IStoreObject.Kind => ObjectKind.Resource;

    string IStoreObject.Name => Annotations?.Name ?? "";

    IStoreObject IStoreObject.WithMeta(Meta? meta) => WithMeta(meta);
}

public sealed partial class Extension : IStoreObject
{
    ObjectKind IStoreObject.Kind => ObjectKind.Extension;

    string IStoreObject.Name => Annotations?.Name ?? "";

    IStoreObject IStoreObject.WithMeta(Meta? meta) => WithMeta(meta);
}

public sealed partial class Volume : IStoreObject
{
    ObjectKind IStoreObject.Kind => ObjectKind.Volume;

    string IStoreObject.Name => Spec?.Annotations?.Name ?? "";

    IStoreObject IStoreObject.WithMeta(Meta? meta) => WithMeta(meta);
}
