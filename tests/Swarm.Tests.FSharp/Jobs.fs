// SPDX-License-Identifier: Apache-2.0

/// Job types as the F# compiler emits them, each with a value.
module Swarm.Tests.FSharpJobs

type Address = { Street: string; Floor: int }

type Payment =
    | Cash
    | Card of number: string * billing: Address

[<Struct>]
type Place = { X: int; Y: int }

type Order =
    {
        To: string list
        Stops: Address list
        Destination: Address option
        Origin: Address voption
        Notes: string list option
        Title: string option
        Tags: Set<string>
        ByName: Map<string, Address>
        ByNumber: Map<int, string list>
        Pair: int * string
        Place: Place
        Payments: Payment list
    }

    member order.First = order.To.Head

type Undo = { Steps: System.Collections.Generic.Stack<int> option }

let private main = { Street = "Main Street"; Floor = 2 }

let Empty =
    {
        To = []
        Stops = []
        Destination = None
        Origin = ValueNone
        Notes = None
        Title = None
        Tags = Set.empty
        ByName = Map.empty
        ByNumber = Map.empty
        Pair = 0, ""
        Place = { X = 0; Y = 0 }
        Payments = []
    }

let Full =
    {
        To = [ "b@example.com"; "a@example.com" ]
        Stops = [ main; { main with Floor = 0 } ]
        Destination = Some main
        Origin = ValueSome main
        Notes = Some [ "fragile"; "heavy" ]
        Title = Some "Dr"
        Tags = set [ "b"; "a"; "A" ]
        ByName = Map [ "home", main ]
        ByNumber = Map [ 1, [ "one" ]; 2, [] ]
        Pair = 1, "one"
        Place = { X = 1; Y = 2 }
        Payments = [ Cash; Card("4242", main) ]
    }

// Later versions of Address.
type WithOptions = { Street: string; Floor: int; Note: string option; Door: int voption }

type WithList = { Street: string; Floor: int; Notes: string list }

[<CLIMutable>]
type MutableWithList = { Street: string; Floor: int; Notes: string list }

type Renamed = { Road: string option; Floor: int }

type WithBothNames = { Street: string option; Road: string option; Floor: int }
