// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.Collections;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;

namespace Swarm.Samples.RaftTool;

/// <summary>
/// Redacts secrets from store objects. Objects are modified in place, so pass only instances that this tool deserialized.
/// </summary>
internal static class Redactor
{
    private const string Placeholder = "[REDACTED]";
    private static readonly ByteString Bytes = ByteString.CopyFromUtf8(Placeholder);

    /// <summary>Redacts secrets from the object that a store action targets.</summary>
    public static void Redact(StoreAction action)
    {
        switch (action.TargetCase)
        {
            case StoreAction.TargetOneofCase.Secret:
                Redact(action.Secret);
                break;
            case StoreAction.TargetOneofCase.Config:
                Redact(action.Config);
                break;
            case StoreAction.TargetOneofCase.Cluster:
                Redact(action.Cluster);
                break;
            case StoreAction.TargetOneofCase.Resource:
                Redact(action.Resource);
                break;
            case StoreAction.TargetOneofCase.Service:
                Redact(action.Service);
                break;
            case StoreAction.TargetOneofCase.Task:
                Redact(action.Task);
                break;
        }
    }

    /// <summary>Redacts any secrets in an object.</summary>
    /// <param name="o">The object to redact.</param>
    public static void Redact(IMessage o)
    {
        switch (o)
        {
            case Secret { Spec: { } spec }:
                spec.Data = Hidden(spec.Data);
                break;
            case Config { Spec: { } spec }:
                spec.Data = Hidden(spec.Data);
                break;
            case Resource { Payload: { } payload }:
                payload.Value = Hidden(payload.Value);
                break;
            case Cluster cluster:
                Redact(cluster);
                break;
            case Service service:
                Redact(service.Spec?.Task);
                Redact(service.PreviousSpec?.Task);
                break;
            case ClusterTask task:
                Redact(task.Spec);
                break;
        }
    }

    private static void Redact(Cluster cluster)
    {
        foreach (EncryptionKey key in cluster.UnlockKeys.Concat(cluster.NetworkBootstrapKeys))
        {
            key.Key = Hidden(key.Key);
        }

        if (cluster.Spec?.CaConfig is { } caConfig)
        {
            caConfig.SigningCaKey = Hidden(caConfig.SigningCaKey);
        }

        if (cluster.RootCa is not { } root)
        {
            return;
        }

        root.CaKey = Hidden(root.CaKey);
        if (root.JoinTokens is { } tokens)
        {
            tokens.Worker = Placeholder;
            tokens.Manager = Placeholder;
        }

        if (root.RootRotation is { } rotation)
        {
            rotation.CaKey = Hidden(rotation.CaKey);
        }
    }

    // Environment variables often hold passwords, as do the options of some log and volume drivers.
    private static void Redact(TaskSpec? work)
    {
        HideValues(work?.LogDriver);
        if (work?.Container is { } container)
        {
            HideValues(container.Env);
            if (container.PullOptions is { RegistryAuth.Length: > 0 } pull)
            {
                pull.RegistryAuth = Placeholder;
            }

            foreach (Mount mount in container.Mounts)
            {
                HideValues(mount.VolumeOptions?.DriverConfig);
            }
        }

        if (work?.Generic is { Payload: { } payload })
        {
            RedactPayload(payload);
        }
    }

    private static void RedactPayload(Any payload)
    {
        if (payload.Is(ProcessSpec.Descriptor))
        {
            ProcessSpec process = ProcessSpec.Parser.ParseFrom(payload.Value);
            HideValues(process.Env);
            payload.Value = process.ToByteString();
            return;
        }

        // Only the executor understands this payload, so redact all of it.
        payload.Value = Hidden(payload.Value);
    }

    private static void HideValues(RepeatedField<string> variables)
    {
        for (int i = 0; i < variables.Count; i++)
        {
            int end = variables[i].IndexOf('=', StringComparison.Ordinal);
            variables[i] = end < 0 ? variables[i] : variables[i][..(end + 1)] + Placeholder;
        }
    }

    private static void HideValues(Driver? driver)
    {
        foreach (string name in driver?.Options.Keys.ToArray() ?? [])
        {
            driver!.Options[name] = Placeholder;
        }
    }

    private static ByteString Hidden(ByteString value) => value.IsEmpty ? value : Bytes;
}
