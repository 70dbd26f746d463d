// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Jobs.Tests;

/// <summary>A job runs with exactly the data that was enqueued, or fails visibly, however its type changes.</summary>
public sealed partial class JobVersioningTests
{
    [Theory]
    [InlineData("{'Order':1,'Amount':500}", "Amount")]
    [InlineData("{'order':1}", "order")]
    [InlineData("{'Note':'fragile'}", "Note")]
    [InlineData("{'Urgent':true}", "Urgent")]
    [InlineData("{'Tags':[0]}", "Tags")]
    [InlineData("{'Wrapping':'None'}", "Wrapping")]
    [InlineData("{'Stock':{'apples':0}}", "Stock")]
    [InlineData("{'Lines':[{'Cents':1},{'Amount':2}]}", "Amount")]
    [InlineData("{'ByName':{'a':{'Amount':2}}}", "Amount")]
    [InlineData("{'Place':{'X':1,'Y':2}}", "Y")]
    [InlineData("{'Payment':{'$type':'card','Digits':'4242'}}", "Digits")]
    [InlineData("{'Mail':{'Notify':false}}", "Notify")]
    public void StoredValue_WithoutAMember_MakesTheJobUnreadable(string stored, string name)
    {
        foreach (JsonTypeInfo<Refund> json in new[] { JobJson.Create<Refund>(), Generated.Default.Refund })
        {
            MessageAssert.Mentions(
                Assert.Throws<UnreadableJobException>(() => Read(stored, json)).Message,
                $"'{name}'",
                "JsonPropertyName"
            );
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData(",'A':0,'B':0.0,'C':false,'D':null,'E':'','F':[],'G':{},'H':'0001-01-01T00:00:00','I':'00:00:00'")]
    [InlineData(",'Key':'00000000-0000-0000-0000-000000000000'")]
    [InlineData(",'Total':99,'Ignored':5")]
    [InlineData(",'Lines':[null,{'Cents':1}],'ByName':{'Amount':{'Cents':2}},'Place':{'X':1}")]
    [InlineData(",'Payment':{'$type':'card','Number':'4242'},'Mail':{}")]
    [InlineData(",'Lenient':{'Amount':500},'Open':{'Amount':500}")]
    public void NothingIsDropped_OrTheTypeOptsOut_TheJobIsRead(string members)
    {
        Assert.Equal(7, Read($"{{'Order':7{members}}}", JobJson.Create<Refund>()).Order);
        Assert.Equal(7, Read($"{{'Order':7{members}}}", Generated.Default.Refund).Order);
    }

    [Fact]
    public void ApplicationsOwnOptions_AreHonored()
    {
        var options = new JsonSerializerOptions(JsonSerializerOptions.Web) { ReferenceHandler = ReferenceHandler.Preserve };
        JsonTypeInfo<Refund> json = options.GetTypeInfo<Refund>();
        var line = new Line(3);
        ByteString stored = Kind(json)
            .Serialize(
                new Refund
                {
                    Lines = [line, line],
                    ByName = new() { ["a"] = line },
                }
            );

        Assert.Equal(6, TypedJobWork<Refund>.Deserialize(stored, json).Total);
        Assert.Equal(7, Read("{'ORDER':7}", json).Order);
        Assert.Throws<UnreadableJobException>(() => Read("{'lines':{'$id':'1','$values':[{'amount':2}]}}", json));
    }

    [Fact]
    public void MemberThatCannotBeReadBack_IsRefusedWhenEnqueuing_AndWhenStoredEarlier()
    {
        var basket = new Basket();
        basket.Add(7);

        MessageAssert.Mentions(
            Assert.Throws<ArgumentException>(() => Kind(JobJson.Create<Basket>()).Serialize(basket)).Message,
            "Basket.Items"
        );
        MessageAssert.Mentions(
            Assert.Throws<ArgumentException>(() => Kind(Generated.Default.Counter).Serialize(new Counter().Add())).Message,
            "Counter.Count"
        );
        Assert.Throws<UnreadableJobException>(() => Read("{'Count':1}", Generated.Default.Counter));
        Assert.Equal(1, Read("{'Count':1}", JobJson.Create<Counter>()).Count);
    }

    [Fact]
    public void ValuesThatTheSerializerWouldChange_AreRefused()
    {
        TypedJobWork<Tricky> kind = Kind(JobJson.Create<Tricky>());
        kind.Serialize(
            new Tricky
            {
                Count = 1,
                Names = new(["a", "b"], StringComparer.Ordinal),
                ByName = new() { ["a"] = 1 },
            }
        );

        Assert.Equal(0, Deploy(new Tricky { Count = 0 }, JobJson.Create<Tricky>()).Count);
        Assert.Throws<ArgumentException>(() => Kind(JobJson.Create<Populated>()).Serialize(new Populated()));
        Assert.Throws<UnreadableJobException>(() => Read("{'Names':['a','a']}", JobJson.Create<Tricky>()));
        Assert.Throws<UnreadableJobException>(() => Read("{'1':1,'01':2}", JobJson.Create<Dictionary<int, int>>()));
        Assert.Throws<ArgumentException>(() => JobJson.RequireSafeArguments(JobJson.Create<Tuple<Page>>()));
        Assert.Throws<ArgumentException>(() => JobJson.RequireSafeArguments(JobJson.Create<Tuple<StringBuilder>>()));
    }

    [Fact]
    public void LoneSurrogate_IsRefused_ButAReplacementCharacterIsKept()
    {
        const string Whole = "\uFFFD\\uFFFD\U0001F600";
        foreach (JsonTypeInfo<Refund> json in new[] { JobJson.Create<Refund>(), Generated.Default.Refund })
        {
            ByteString stored = Kind(json).Serialize(new Refund { Payment = new Card(Whole) });
            Assert.Equal(new Card(Whole), TypedJobWork<Refund>.Deserialize(stored, json).Payment);

            AssertRefused(json, new Refund { Payment = new Card(Whole[..^1]) });
            AssertRefused(json, new Refund { ByName = new() { [Whole[^1..]] = new Line() } });
        }

        AssertRefused(JobJson.Create<char>(), Whole[^1]);
        AssertRefused(JobJson.Create<JsonObject>(), new JsonObject { ["a"] = Whole[..^1] });
        var relaxed = new JsonSerializerOptions(JsonSerializerOptions.Web) { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
        AssertRefused(relaxed.GetTypeInfo<string>(), Whole[..^1]);

        static void AssertRefused<T>(JsonTypeInfo<T> json, T job) =>
            MessageAssert.Mentions(Assert.Throws<ArgumentException>(() => Kind(json).Serialize(job)).Message, "lone surrogate");
    }

    [Fact]
    public void ComputedMembers_AreNotMistakenForState()
    {
        ByteString stored = Kind(JobJson.Create<Timed>()).Serialize(new Timed(2));

        Assert.Equal("""{"Number":2}""", stored.ToStringUtf8());
        Assert.Equal(stored, Kind(Generated.Default.Timed).Serialize(new Timed(2)));
        Assert.Equal(4, TypedJobWork<Timed>.Deserialize(stored, JobJson.Create<Timed>()).Twice);
        Assert.Equal(4, Read("{'Number':2,'Twice':4,'Age':123}", JobJson.Create<Timed>()).Twice);
    }

    [Fact]
    public void ComputedMember_BesidePrivateState_IsAcceptedWheneverTheClockTicks()
    {
        TypedJobWork<Ticking> kind = Kind(JobJson.Create<Ticking>());
        for (int readings = 0; readings < 6; readings++)
        {
            Ticking.ReadingsUntilDue = readings;

            Assert.Equal("{}", kind.Serialize(new Ticking()).ToStringUtf8());
        }
    }

    [Fact]
    public void IgnoredConstructorParameter_DiscardsItsStoredValue()
    {
        Assert.Equal(new Trimmed(1, 0), Read("{'Order':1,'Amount':5}", JobJson.Create<Trimmed>()));
        Assert.Equal(new Trimmed(1, 0), Read("{'Order':1,'Amount':5}", Generated.Default.Trimmed));
        Assert.Equal(new Trimmed(1, 0), Deploy(new Trimmed(1, 5), JobJson.Create<Trimmed>()));
    }

    [Fact]
    public void RemovedMember_IsNoLoss_OnlyIfItHeldTheZeroOfItsType()
    {
        JsonTypeInfo<Line> json = JobJson.Create<Line>();

        Assert.Equal(7, Deploy(new Wrapped(7, default, default, default), json).Cents);
        Assert.Throws<UnreadableJobException>(() => Deploy(new Wrapped(7, DayOfWeek.Monday, default, default), json));
        Assert.Throws<UnreadableJobException>(() => Deploy(new Wrapped(7, default, new Place(1), default), json));
        Assert.Throws<UnreadableJobException>(() => Deploy(new Wrapped(7, default, default, (0, 1)), json));
        Assert.Throws<UnreadableJobException>(() => Deploy(new { Cents = 7, Day = "Sunday" }, json));
    }

    [Fact]
    public void DerivedType_WithoutADiscriminator_IsRefused_ButItsBaseAndSiblingsRun()
    {
        foreach (JsonTypeInfo<Fee[]> json in new[] { JobJson.Create<Fee[]>(), Generated.Default.FeeArray })
        {
            Fee[] allowed = [new Fee(1), new NamedFee(2, "late")];
            Assert.Equal(allowed, TypedJobWork<Fee[]>.Deserialize(Kind(json).Serialize(allowed), json));

            string error = Assert.Throws<ArgumentException>(() => Kind(json).Serialize([new UnnamedFee(3, "late")])).Message;
            MessageAssert.Mentions(error, """[JsonDerivedType(typeof(UnnamedFee), "UnnamedFee")]""", "Fee");
        }
    }

    [Theory]
    [InlineData("{'To':'ann'}", "ann")]
    [InlineData("{'To':''}", "")]
    public void PositionalMemberIsRenamed_TheErrorNamesBoth_AndItsAdviceReadsBoth(string stored, string recipient)
    {
        string error = Assert.Throws<UnreadableJobException>(() => Read(stored, JobJson.Create<RequiredMail>())).Message;

        MessageAssert.Mentions(error, "'To'", "'Recipient'", "public String To { init => Recipient = value; }");
        foreach (JsonTypeInfo<EitherMail> json in new[] { JobJson.Create<EitherMail>(), Generated.Default.EitherMail })
        {
            Assert.Equal(recipient, Read(stored, json).Recipient);
            Assert.Equal("bob", Deploy(new RequiredMail("bob"), json).Recipient);
            Assert.Equal("""{"Recipient":"bob"}""", Kind(json).Serialize(new EitherMail("bob")).ToStringUtf8());
        }
    }

    [Fact]
    public void FSharpTypes_ArriveWhole_ExceptForStacks()
    {
        JsonTypeInfo<FSharpJobs.Order> json = JobJson.Create<FSharpJobs.Order>();
        JobJson.RequireSafeArguments(json);

        Assert.Equal(FSharpJobs.Full, Deploy(FSharpJobs.Full, json));
        Assert.Equal(FSharpJobs.Empty, Deploy(FSharpJobs.Empty, json));
        Assert.Throws<ArgumentException>(() => JobJson.RequireSafeArguments(JobJson.Create<FSharpJobs.Undo>()));
    }

    [Theory]
    [InlineData("'Stops':[{")]
    [InlineData("'Destination':{")]
    [InlineData("'Origin':{")]
    [InlineData("'home':{")]
    [InlineData("'$type':'Card',")]
    [InlineData("'billing':{")]
    public void FSharpType_LostAMember_TheJobRunsOnlyIfThatWasZero(string place)
    {
        JsonTypeInfo<FSharpJobs.Order> json = JobJson.Create<FSharpJobs.Order>();
        string stored = Kind(json).Serialize(FSharpJobs.Full).ToStringUtf8().Replace('"', '\'');
        FSharpJobs.Order ReadWith(string member) => Read(stored.Replace(place, place + member, StringComparison.Ordinal), json);

        Assert.Equal(FSharpJobs.Full, ReadWith("'Zip':0,"));
        MessageAssert.Mentions(Assert.Throws<UnreadableJobException>(() => ReadWith("'Zip':5,")).Message, "'Zip'");
    }

    [Fact]
    public void FSharpRecord_GainsAnOption_OrSaysHowInFSharp()
    {
        var stored = new FSharpJobs.Address("Main Street", 2);
        T Change<T>() => Deploy(stored, JobJson.Create<T>());
        string Explain<T>() => Assert.Throws<UnreadableJobException>(() => Change<T>()).Message;

        Assert.Equal(new FSharpJobs.WithOptions("Main Street", 2, null, default), Change<FSharpJobs.WithOptions>());
        MessageAssert.Mentions(Explain<FSharpJobs.WithList>(), "Make it an option");
        MessageAssert.Mentions(Explain<FSharpJobs.MutableWithList>(), "Make it an option");
        MessageAssert.Mentions(Explain<FSharpJobs.Renamed>(), "[<JsonPropertyName(\"Street\")>]");
        Assert.Equal("Main Street", Change<FSharpJobs.WithBothNames>().Street.Value);
    }

    [Fact]
    public void Union_ArrivesAsItsCase_AndIsCheckedAsThat()
    {
        JsonTypeInfo<Amount> json = JobJson.Create<Amount>();

        Assert.Equal(new Place(3), Deploy(new Amount(new Place(3)), json).Value);
        Assert.Equal("all", Deploy(new Amount("all"), json).Value);
        Assert.Throws<UnreadableJobException>(() => Read("{'X':1,'Y':2}", json));
    }

    [Fact]
    public void CustomResource_FollowsTheSameRules()
    {
        static TNew Redeploy<TOld, TNew>(TOld spec)
            where TOld : class
            where TNew : class =>
            new ResourceKind<TNew, TNew>("order").Read(StoredResource(new ResourceKind<TOld, TOld>("order").SerializeSpec(spec)))!.Spec;

        Assert.Equal(2, Redeploy<Timed, Numbered>(new Timed(2)).Number);
        Assert.Equal(FSharpJobs.Full, Redeploy<FSharpJobs.Order, FSharpJobs.Order>(FSharpJobs.Full));
        Assert.Throws<SwarmException>(() => Redeploy<Line, Numbered>(new Line(2)));
        Assert.Throws<ArgumentException>(() => Redeploy<Fee[], Fee[]>([new UnnamedFee(3, "late")]));
        Assert.Throws<ArgumentException>(() => Redeploy<Line[], Line[]>([new GiftLine(3, "ribbon")]));
        Assert.Throws<ArgumentException>(() => Redeploy<Counter, Counter>(new Counter().Add()));
        Assert.Throws<ArgumentException>(() => Redeploy<Stack<int>, Stack<int>>(new([1, 2])));
    }

    [Fact]
    public void GeneratedContract_ThatOmitsFieldsOrDerivedMembers_IsRefused()
    {
        JobJson.RequireSafeArguments(Generated.Default.Line);
        Kind(Generated.Default.Refund).Serialize(new Refund { Lines = [new Line(1)], Payment = new Card("4242") });

        MessageAssert.Mentions(
            Assert.Throws<ArgumentException>(() => JobJson.RequireSafeArguments(Generated.Default.Pair)).Message,
            "IncludeFields"
        );
        ArgumentException sliced = Assert.Throws<ArgumentException>(() =>
            Kind(Generated.Default.Refund).Serialize(new Refund { Lines = [new GiftLine(1, "ribbon")] })
        );
        MessageAssert.Mentions(sliced.Message, "GiftLine", "JsonDerivedType");
    }

    [Fact]
    public void MemberIsRenamed_TheJobFailsVisibly_AndRunsWholeAfterARollback()
    {
        using var world = new ClaimWorld();
        var original = world.Application;
        world.Application = static node => node.AddJob<RenamedMail, RenamedHandler>("mail");
        world.Start(hosts: 1);
        world.Send(
            0,
            new ClaimCommand
            {
                Work = "job/mail",
                Key = "1",
                Enqueue = new() { Job = new() { Arguments = ByteString.CopyFromUtf8("""{"To":"ann"}""") } },
            }
        );
        world.RunFor(1);

        MessageAssert.Mentions(Assert.Single(world.Claims("job/mail")).Error, "RenamedMail", "'To'");

        world.Application = original;
        world.AddHost();
        world.Until(() => world.Starts("ann") == 1);
    }

    private static T Read<T>(string stored, JsonTypeInfo<T> json) =>
        TypedJobWork<T>.Deserialize(ByteString.CopyFromUtf8(stored.Replace('\'', '"')), json);

    private static Resource StoredResource(string spec) =>
        new()
        {
            Kind = CustomResourceData.StoredKind,
            Annotations = new() { Name = CustomResourceData.GetStoredName("order", "one") },
            Payload = Google.Protobuf.WellKnownTypes.Any.Pack(new CustomResourceData { Spec = spec }),
        };

    private static TNew Deploy<TOld, TNew>(TOld job, JsonTypeInfo<TNew> json) =>
        TypedJobWork<TNew>.Deserialize(Kind(JobJson.Create<TOld>()).Serialize(job), json);

    private static TypedJobWork<T> Kind<T>(JsonTypeInfo<T> json) =>
        new(new(), new(), new ServiceCollection().BuildServiceProvider(), json, getHandler: null);

    internal sealed class Refund
    {
        public int Order { get; set; }

        public List<Line?>? Lines { get; set; }

        public Dictionary<string, Line>? ByName { get; set; }

        public Place? Place { get; set; }

        public Payment? Payment { get; set; }

        public MailSettings? Mail { get; set; }

        public Lenient? Lenient { get; set; }

        public Open? Open { get; set; }

        [JsonIgnore]
        public int Ignored { get; set; }

        public int Total => Lines?.Sum(static line => line?.Cents) ?? 0;
    }

    internal record Line(int Cents = 0);

    internal sealed record GiftLine(int Cents, string Wrapping) : Line(Cents);

    internal record struct Place(int X);

    [JsonDerivedType(typeof(Card), "card")]
    internal abstract record Payment;

    internal sealed record Card(string Number = "") : Payment;

    internal sealed record MailSettings(bool Send = true);

    [JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Skip)]
    internal sealed record Lenient;

    internal sealed class Open
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Others { get; set; }
    }

    internal sealed class Basket
    {
        private readonly List<int> _items = [];

        public IReadOnlyList<int> Items => _items;

        public void Add(int item) => _items.Add(item);
    }

    internal sealed class Counter
    {
        public int Count { get; private set; }

        public Counter Add()
        {
            Count++;
            return this;
        }
    }

    internal sealed record Timed(int Number)
    {
        public int Twice => 2 * Number;

        public long Age => Stopwatch.GetTimestamp() - Number;
    }

    internal sealed class Tricky
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public int Count { get; set; } = 5;

        public SortedSet<string>? Names { get; set; }

        public Dictionary<string, int>? ByName { get; set; }
    }

    internal sealed class Populated
    {
        [JsonObjectCreationHandling(JsonObjectCreationHandling.Populate)]
        public List<int> Items { get; } = [1];
    }

    internal sealed class Page : List<int>
    {
        public string? Cursor { get; set; }
    }

    internal sealed record Pair((int Left, int Right) Values);

    internal sealed record Numbered(int Number = 0);

    internal sealed class Ticking
    {
        private readonly object _clock = new();

        public static int ReadingsUntilDue { get; set; }

        public bool IsDue => _clock is not null && ReadingsUntilDue-- <= 0;
    }

    internal sealed record Trimmed(int Order, [property: JsonIgnore] int Amount);

    internal sealed record Wrapped(int Cents, DayOfWeek Day, Place Place, (int, int) Size);

    [JsonDerivedType(typeof(NamedFee), "named")]
    [JsonDerivedType(typeof(UnnamedFee))]
    internal record Fee(int Cents);

    internal sealed record NamedFee(int Cents, string Reason) : Fee(Cents);

    internal sealed record UnnamedFee(int Cents, string Reason) : Fee(Cents);

    internal union Amount(Place, string);

    internal sealed record RequiredMail(string Recipient);

    internal sealed record EitherMail(string Recipient = "")
    {
        [SuppressMessage("Design", "CA1044", Justification = "A getter would store the old name again.")]
        public string To
        {
            init => Recipient = value;
        }
    }

    private sealed record RenamedMail(string Recipient = "");

    private sealed class RenamedHandler : IJobHandler<RenamedMail>
    {
        public Task HandleAsync(RenamedMail job, JobAttempt attempt, CancellationToken cancellationToken) => Task.CompletedTask;
    }

    [JsonSerializable(typeof(Refund))]
    [JsonSerializable(typeof(Counter))]
    [JsonSerializable(typeof(Pair))]
    [JsonSerializable(typeof(Timed))]
    [JsonSerializable(typeof(Trimmed))]
    [JsonSerializable(typeof(Fee[]))]
    [JsonSerializable(typeof(EitherMail))]
    internal sealed partial class Generated : JsonSerializerContext;
}
