// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <summary>Loads each new version of a shared config into the application's configuration.</summary>
internal sealed class SharedConfigFollower(IServiceProvider services, string name, SharedConfigSource source)
    : SharedDataFollower(services, name)
{
    protected override async Task ApplyAsync(SharedDataCopy copy, bool isNew)
    {
        if (isNew)
        {
            (string problem, Exception? error) = await RunApplicationCodeAsync(() => Load(copy));
            SetProblem(problem, error);
            SetLoaded();
        }
    }

    // The exception may contain config values, so log it but keep it out of the health check, which may be public.
    private (string Problem, Exception? Error) Load(SharedDataCopy copy)
    {
        if (copy.IsPrivate)
        {
            return (
                $"{Subject} lacks the label {DataVersion.SharedLabel}=true, so this host keeps its current values. "
                    + "Recreate it with this label",
                null
            );
        }

        try
        {
            if (copy.Items.Count == 0)
            {
                SharingLog.ConfigMissing(Logger, Config);
                source.Replace(ByteString.CopyFromUtf8("{}"));
            }
            else
            {
                (string version, ByteString json) = copy.Items.First();
                source.Replace(json);
                SharingLog.ConfigLoaded(Logger, version);
            }

            return ("", null);
        }
        catch (AggregateException e)
        {
            return (
                $"the application threw an exception while applying the new values of {Subject}. Check the log and correct the values",
                e
            );
        }
        catch (Exception e) when (e is JsonException or FormatException or InvalidOperationException or ArgumentException)
        {
            return (
                $"{Subject} is not a valid JSON object with unique keys, so this host keeps its current values. "
                    + $"Run 'swarmctl config update {Config} --file FILE' (in C#: Configs.CreateVersionAsync)",
                e
            );
        }
    }
}
