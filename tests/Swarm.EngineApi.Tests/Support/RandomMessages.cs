// SPDX-License-Identifier: Apache-2.0
using System.Collections;
using CsCheck;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;

namespace Swarm.EngineApi.Tests.Support;

/// <summary>Creates specs with random values in random fields. Newly added fields are picked up automatically.</summary>
internal static class RandomMessages
{
    /// <summary>Gets specs whose tasks are containers.</summary>
    public static Gen<ServiceSpec> Containers { get; } = Create(static (filler, task) => task.Container = filler.Fill(new ContainerSpec()));

    /// <summary>Gets specs whose tasks are neither containers nor plugins.</summary>
    public static Gen<ServiceSpec> OtherWork { get; } =
        Create(
            static (filler, task) =>
            {
                task.Generic = filler.Fill(new GenericRuntimeSpec());
                task.Generic.Kind = "process";
            }
        );

    private static Gen<ServiceSpec> Create(Action<Filler, TaskSpec> setWork) =>
        Gen.Select(Gen.Int, Gen.Double[0, 1])
            .Select(
                (seed, density) =>
                {
                    var filler = new Filler(new Random(seed), density);
                    ServiceSpec spec = filler.Fill(new ServiceSpec());
                    spec.Annotations = filler.Fill(new Annotations());
                    spec.Annotations.Name = "web";
                    spec.Task = filler.Fill(new TaskSpec());
                    setWork(filler, spec.Task);
                    if (spec.ModeCase == ServiceSpec.ModeOneofCase.None)
                    {
                        spec.Global = new GlobalService();
                    }

                    return spec;
                }
            );

    private sealed class Filler(Random random, double density)
    {
        private int _texts;

        public T Fill<T>(T message)
            where T : IMessage
        {
            foreach (FieldDescriptor field in message.Descriptor.Fields.InDeclarationOrder())
            {
                if (field.ContainingOneof is null && IsSet())
                {
                    Set(message, field);
                }
            }

            foreach (OneofDescriptor choice in message.Descriptor.Oneofs)
            {
                if (IsSet())
                {
                    Set(message, choice.Fields[random.Next(choice.Fields.Count)]);
                }
            }

            return message;
        }

        private bool IsSet() => random.NextDouble() < density;

        private void Set(IMessage message, FieldDescriptor field)
        {
            if (field.IsMap)
            {
                var map = (IDictionary)field.Accessor.GetValue(message);
                map[CreateText()] = CreateText();
                map[CreateText()] = "";
            }
            else if (field.IsRepeated)
            {
                var list = (IList)field.Accessor.GetValue(message);
                list.Add(CreateValue(field));
                list.Add(CreateValue(field));
            }
            else
            {
                field.Accessor.SetValue(message, CreateValue(field));
            }
        }

        private object CreateValue(FieldDescriptor field) =>
            field.FieldType switch
            {
                FieldType.String when field.FullName == "docker.swarmkit.v1.Mount.TmpfsOptions.options" => """[["noexec"],["uid","1"]]""",
                FieldType.String when field.Name == "nameservers" => $"10.0.0.{_texts++ % 256}",
                FieldType.String => CreateText(),
                FieldType.Bytes => ByteString.CopyFromUtf8(CreateText()),
                FieldType.Bool => true,
                FieldType.Int32 => random.Next(int.MinValue, int.MaxValue),
                FieldType.UInt32 => (uint)random.Next(),
                FieldType.Int64 => random.NextInt64(long.MinValue, long.MaxValue),
                FieldType.UInt64 => (ulong)random.NextInt64() * 2,
                FieldType.Float => random.NextSingle(),
                FieldType.Enum => field.EnumType.Values[random.Next(field.EnumType.Values.Count)].Number,
                FieldType.Message => CreateMessage(field.MessageType),
                _ => throw new InvalidOperationException($"{field.FullName} has a type that no spec had before: add it here"),
            };

        // A nullable value is a wrapper message, but its property has an ordinary nullable type.
        private object CreateMessage(MessageDescriptor type) =>
            type.FullName switch
            {
                "google.protobuf.BoolValue" => IsSet(),
                "google.protobuf.Int64Value" => random.NextInt64(),
                "google.protobuf.Duration" => IsSet()
                    ? new Duration { Seconds = random.Next(), Nanos = random.Next(1_000_000_000) }
                    : new Duration(),
                _ => Fill(type.Parser.ParseFrom(ByteString.Empty)),
            };

        // Every string is different, because targets and names must be unique.
        private string CreateText() => $"text <&> \"é\" {_texts++}";
    }
}
